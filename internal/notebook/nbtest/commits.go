package nbtest

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
	"logbook/internal/notebook/nbtest/expect"
)

// A test discards the files in which its cells save records. If it also committed a group's
// offsets, the group's next reader would skip those records. Logbook's Go clients and its command
// refuse such a commit as they run. Other clients cannot, so this file looks for them in the code.

var (
	// kafkaConsumer matches a group's consumer that cannot work without a broker.
	kafkaConsumer = regexp.MustCompile(`\b(kcat|kafkacat)\b.*\s-G|console-consumer.*--group\b|` +
		`\bkgo\.ConsumerGroup\(|\.NewConsumerGroup\w*\(|\bGroupID\s*:|\bGroupConsumer\(|` +
		`\bgroup_id\s*=|["']group\.id["']`)

	brokerAddress = regexp.MustCompile(`(\b[a-zA-Z][\w.-]*|\d+(?:\.\d+){3}|\]):(\d{4,5})\b`)

	// libraryBroker matches the start of a broker that chooses its own ports.
	libraryBroker = regexp.MustCompile(
		`\.StartBrokers?\(|\b(kafkatest|servertest|oncall|trio|kfake|testcontainers)\.`)
	brokerCommand = regexp.MustCompile(`(?m)\blogbook\b.*[\s"](serve|test-server|cluster"?(?:\s*(?:$|[-&>,)]))).*`)
)

// refuseOutsideCommits keeps the cells that would commit to a log outside the test from running.
func (k *kernel) refuseOutsideCommits(steps []*step) {
	var earlier strings.Builder
	for _, s := range steps {
		code := s.runningCode()
		code += k.paths.scriptsRunBy(code) + k.ownPackagesOf(s, code)
		earlier.WriteString(code)

		if commitsOutside(code, earlier.String()) {
			s.commands, s.program, s.skip = nil, nil, ""
			s.fails = "it would commit a group's offsets to a broker or log that outlives the test, " +
				"which discards the files that the cell writes; add one of these lines: " +
				`"// test: skip" or "// test: in place"`
		}
	}
}

// commitsOutside reports whether a cell's code may commit to a log that is not the test's own. The
// code so far, which includes it, shows which brokers the test has started.
func commitsOutside(code, soFar string) bool {
	return kafkaConsumer.MatchString(code) && !usesOwnBroker(code, soFar)
}

// startsOtherBroker reports whether a cell uses a library that starts brokers other than Logbook's.
func (s *step) startsOtherBroker() bool {
	return s.program != nil && slices.ContainsFunc(s.program.Imports, func(i cells.Import) bool {
		return strings.HasSuffix(i.Path, "/kfake") || strings.Contains(i.Path, "/testcontainers-go")
	})
}

// usesOwnBroker reports whether the test has started a broker, and code names no other.
func usesOwnBroker(code, soFar string) bool {
	commands := brokerCommand.FindAllStringSubmatch(soFar, -1)
	if commands == nil && !libraryBroker.MatchString(soFar) {
		return false
	}

	isOutside := func(address []string) bool {
		host, port := address[1], address[2]
		listens := func(command []string) bool { // a cluster also listens on ports that it does not name
			return command[1] != "serve" || strings.Contains(command[0], port) || port == "9400" || port == "9092"
		}
		return !slices.Contains([]string{"localhost", "127.0.0.1", "0.0.0.0", "]"}, host) ||
			!slices.ContainsFunc(commands, listens)
	}
	return !slices.ContainsFunc(brokerAddress.FindAllStringSubmatch(code, -1), isOutside)
}

// ownPackagesOf returns the code of the user's packages to which a cell may pass a broker. A cell
// that names no broker may use another part of them.
func (k *kernel) ownPackagesOf(s *step, code string) (packages string) {
	if s.program == nil || !brokerAddress.MatchString(code) {
		return ""
	}

	for _, i := range s.program.Imports {
		if !k.module.isOwn(i) || isLogbook(i) || !s.program.reaches(i.Path) {
			continue
		}
		source, _ := k.module.source(i.Path) // the cell's test reports a package that is missing
		for _, name := range source.GoFiles {
			packages += readCode(filepath.Join(source.Dir, name))
		}
	}
	return packages
}

// readCode returns a source file without its comments, or "" if it cannot be read.
func readCode(name string) string {
	data, _ := os.ReadFile(name)
	return joinLines(expect.Code(string(data))) + "\n"
}
