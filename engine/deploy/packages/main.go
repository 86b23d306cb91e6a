// Packages builds the release artifacts: for each platform, an archive with the binary, shell completions, man pages
// and third-party licences, and for Linux also a Debian package with a systemd service.
//
//	go run ./engine/deploy/packages --out .build/packages linux/amd64
//	go run ./engine/deploy/packages --licences LICENCES
package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"logbook/engine/internal/release"
)

const program = "./engine/cmd/logbook"

// file is a file in a package. Its name is relative to the package root.
type file struct {
	name string
	mode fs.FileMode
	data []byte
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	out := flag.String("out", filepath.Join(".build", "packages"), "output directory")
	licences := flag.String("licences", "", "only write the third-party licences, to this file")
	flag.Usage = func() {
		fmt.Fprintln(flag.CommandLine.Output(), "usage: packages [flags] [OS/ARCHITECTURE...]\nDefault platforms:", strings.Join(platforms, " "))
		flag.PrintDefaults()
	}
	flag.Parse()
	err := errors.New("go.mod not found; run this from the repository root")
	if _, missing := os.Stat("go.mod"); missing == nil {
		if *licences != "" {
			err = writeLicences(ctx, *licences)
		} else {
			err = makePackages(ctx, *out, flag.Args())
		}
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "packages:", err)
		os.Exit(1)
	}
}

var platforms = []string{"linux/amd64", "linux/arm64", "darwin/arm64", "darwin/amd64"}

func writeLicences(ctx context.Context, to string) error {
	text, err := collectLicences(ctx, os.Environ())
	if err != nil {
		return err
	}
	return os.WriteFile(to, text, 0o644)
}

func makePackages(ctx context.Context, out string, wanted []string) error {
	if len(wanted) == 0 {
		wanted = platforms
	}
	for _, s := range wanted {
		if !slices.Contains(platforms, s) {
			return fmt.Errorf("unsupported platform %q; use one of %s", s, strings.Join(platforms, ", "))
		}
	}
	if err := os.MkdirAll(out, 0o755); err != nil {
		return err
	}
	when, err := releaseTime(ctx)
	if err != nil {
		return err
	}
	shared, err := sharedFiles(ctx, when)
	if err != nil {
		return err
	}
	for _, s := range wanted {
		made, err := buildPlatform(ctx, s, when, shared)
		if err != nil {
			return fmt.Errorf("building the packages for %s: %w", s, err)
		}
		for _, f := range made {
			to := filepath.Join(out, f.name)
			if err := os.WriteFile(to, f.data, 0o644); err != nil {
				return err
			}
			fmt.Printf("%s  %.1f MB\n", to, float64(len(f.data))/1e6)
		}
	}
	return writeSums(out)
}

// writeSums writes SHA256SUMS for the files in dir.
func writeSums(dir string) error {
	const name = "SHA256SUMS"
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var sums strings.Builder
	for _, e := range entries {
		if e.Name() == name || !e.Type().IsRegular() {
			continue
		}
		data, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			return err
		}
		fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256(data), e.Name())
	}
	return os.WriteFile(filepath.Join(dir, name), []byte(sums.String()), 0o644)
}

// buildPlatform returns the packages for one OS and architecture.
func buildPlatform(ctx context.Context, system string, when time.Time, shared []file) ([]file, error) {
	goos, goarch, _ := strings.Cut(system, "/")
	env := append(os.Environ(), "GOOS="+goos, "GOARCH="+goarch, "CGO_ENABLED=0")
	command, err := buildBinary(ctx, env)
	if err != nil {
		return nil, err
	}
	licences, err := collectLicences(ctx, env)
	if err != nil {
		return nil, err
	}
	files := append([]file{
		{"bin/logbook", 0o755, command},
		{"share/doc/logbook/THIRD-PARTIES", 0o644, licences},
	}, shared...)
	name := fmt.Sprintf("logbook-%s-%s-%s", release.Version, goos, goarch)
	packed, err := buildTarball(name, files, when)
	if err != nil {
		return nil, err
	}
	out := []file{{name: name + ".tar.gz", data: packed}}
	if goos == "linux" {
		deb, err := buildDeb(goarch, files, when)
		if err != nil {
			return nil, err
		}
		out = append(out, file{name: fmt.Sprintf("logbook_%s_%s.deb", debianVersion(release.Version), goarch), data: deb})
	}
	return out, nil
}

// buildBinary compiles the logbook binary reproducibly.
func buildBinary(ctx context.Context, env []string) ([]byte, error) {
	dir, err := os.MkdirTemp("", "logbook-packages-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	to := filepath.Join(dir, "logbook")
	if _, err := run(ctx, env, "go", "build", "-trimpath", "-buildvcs=auto", "-ldflags=-s -w", "-o", to, program); err != nil {
		return nil, err
	}
	return os.ReadFile(to)
}

// sharedFiles returns the platform-independent files.
func sharedFiles(ctx context.Context, when time.Time) ([]file, error) {
	dir, err := os.MkdirTemp("", "logbook-packages-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	data, err := buildBinary(ctx, append(os.Environ(), "GOOS="+runtime.GOOS, "GOARCH="+runtime.GOARCH, "CGO_ENABLED=0"))
	if err != nil {
		return nil, err
	}
	command := filepath.Join(dir, "logbook")
	if err := os.WriteFile(command, data, 0o700); err != nil {
		return nil, err
	}
	// Use a clean environment, because local settings would change the flag defaults in the man pages.
	env := []string{"HOME=" + dir, fmt.Sprint("SOURCE_DATE_EPOCH=", when.Unix())}
	pages := filepath.Join(dir, "man")
	if _, err := run(ctx, env, command, "man-pages", pages); err != nil {
		return nil, err
	}
	var files []file
	found, err := fs.Glob(os.DirFS(pages), "*.1")
	if err != nil {
		return nil, err
	}
	for _, page := range found {
		text, err := os.ReadFile(filepath.Join(pages, page))
		if err != nil {
			return nil, err
		}
		files = append(files, file{"share/man/man1/" + page, 0o644, text})
	}
	for shell, name := range map[string]string{
		"bash": "bash-completion/completions/logbook", "zsh": "zsh/site-functions/_logbook",
		"fish": "fish/vendor_completions.d/logbook.fish",
	} {
		text, err := run(ctx, env, command, "completion", shell)
		if err != nil {
			return nil, err
		}
		files = append(files, file{path.Join("share", name), 0o644, text})
	}
	for name, from := range map[string]string{
		"LICENSE": "LICENSE", "CHANGELOG.md": "CHANGELOG.md", "settings.env": ".env.example",
		"logbook.service": "engine/deploy/logbook.service",
	} {
		text, err := os.ReadFile(from)
		if err != nil {
			return nil, err
		}
		files = append(files, file{"share/doc/logbook/" + name, 0o644, text})
	}
	return files, nil
}

// releaseTime returns the modification time for packaged files: SOURCE_DATE_EPOCH, or else the commit time.
func releaseTime(ctx context.Context) (time.Time, error) {
	seconds := os.Getenv("SOURCE_DATE_EPOCH")
	if seconds == "" {
		out, err := run(ctx, os.Environ(), "git", "log", "-1", "--format=%ct")
		if err != nil {
			return time.Time{}, fmt.Errorf("%w\noutside of a git checkout, set SOURCE_DATE_EPOCH to the time of the release, in seconds", err)
		}
		seconds = strings.TrimSpace(string(out))
	}
	n, err := strconv.ParseInt(seconds, 10, 64)
	if err != nil {
		return time.Time{}, fmt.Errorf("SOURCE_DATE_EPOCH is %q; it must be a number of seconds", seconds)
	}
	return time.Unix(n, 0).UTC(), nil
}

// run returns a command's standard output.
func run(ctx context.Context, env []string, name string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env = env
	var problem strings.Builder
	cmd.Stderr = &problem
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("the command '%s %s' failed: %w\n%s", name, strings.Join(args, " "), err, problem.String())
	}
	return out, nil
}
