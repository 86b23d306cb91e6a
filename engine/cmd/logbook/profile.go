package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"unicode"

	"logbook/engine/internal/clients/envfile"
)

// A profile is a file of LOGBOOK_* variables. The environment overrides the profile, and flags override both.

// findProfile returns the value of --profile or LOGBOOK_PROFILE, and whether it came from the flag. It scans args
// itself, because the profile supplies flag defaults and must load before the flags are parsed.
func findProfile(args []string) (name string, fromFlag bool) {
	for i := 0; i < len(args) && args[i] != "--"; i++ {
		if v, ok := strings.CutPrefix(args[i], "--profile="); ok {
			name, fromFlag = v, true // if --profile is repeated, the last value wins
		} else if args[i] == "--profile" && i+1 < len(args) {
			i++
			name, fromFlag = args[i], true
		}
	}
	if !fromFlag {
		name = os.Getenv("LOGBOOK_PROFILE")
	}
	return name, fromFlag
}

// loadProfile sets environment variables from a profile. name is a file path if it contains a slash, and otherwise
// refers to logbook/NAME.env in the user's config directory.
//
// A variable that already has a value overrides the profile. If the two values differ and the user passed --profile
// (fromFlag), the override is reported to notes.
func loadProfile(name string, fromFlag bool, notes io.Writer) (loaded loadedProfile, _ error) {
	switch {
	case fromFlag && envfile.TrimBlanks(name) == "":
		return loaded, usageError{errors.New("--profile is empty" + emptyValueHint)}
	case name == "":
		return loaded, nil
	}
	path, err := expandHome(name)
	if err != nil {
		return loaded, usageError{fmt.Errorf("cannot locate profile %q: %w", name, err)}
	}
	if !strings.ContainsRune(filepath.ToSlash(name), '/') {
		dir, err := os.UserConfigDir()
		if err != nil {
			return loaded, usageError{fmt.Errorf("cannot locate the config directory: %w; give the profile as a path", err)}
		}
		path = filepath.Join(dir, "logbook", strings.TrimSuffix(name, ".env")+".env")
	}
	data, err := readProfile(path)
	if err != nil {
		hint := "a profile is a file with lines such as LOGBOOK_BROKERS=host:9400"
		if _, here := os.Stat(name); here == nil && !strings.ContainsRune(filepath.ToSlash(name), '/') {
			hint = "for the file in the current directory, write ./" + name
		}
		if errors.Is(err, fs.ErrPermission) {
			hint = "check the file's permissions"
		}
		return loaded, usageError{fmt.Errorf("the profile %q cannot be read: %w; %s", name, err, hint)}
	}
	variables, err := parseProfile(data)
	if err != nil {
		return loaded, usageError{fmt.Errorf("cannot parse profile %s: %w", path, err)}
	}
	loaded = loadedProfile{path: path, settings: len(variables)}
	for _, v := range variables {
		if err := checkAssignment(v); err != nil {
			return loaded, usageError{fmt.Errorf("invalid profile %s: line %d: %w", path, v.Line, err)}
		}
		switch set := os.Getenv(v.Name); {
		case set == "":
			if err := os.Setenv(v.Name, v.Value); err != nil {
				return loaded, err
			}
		case set == v.Value || !fromFlag:
		case isSecret(v.Name):
			fmt.Fprintf(notes, "note: %s in the environment overrides the profile\n", v.Name)
		default:
			fmt.Fprintf(notes, "note: %s=%s in the environment overrides %s in the profile\n", v.Name, redactPassword(set), redactPassword(v.Value))
		}
	}
	return loaded, nil
}

const maxProfileBytes = 4 << 20

func readProfile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	data, err := io.ReadAll(io.LimitReader(f, maxProfileBytes+1))
	if len(data) > maxProfileBytes {
		return nil, fmt.Errorf("%s is larger than %d MiB", path, maxProfileBytes>>20)
	}
	return data, err
}

func parseProfile(data []byte) ([]envfile.Assignment, error) {
	text, err := decodeText(data)
	if err != nil {
		return nil, err
	}
	return envfile.Parse(text)
}

// loadedProfile holds the path of the loaded settings file and the number of settings in it. It is passed to commands
// through their context.
type loadedProfile struct {
	path     string
	settings int
}

type profileKey struct{}

// logProfile logs which profile a broker loaded. It warns if the file has no settings, because an accidentally
// emptied file would turn authentication off.
func logProfile(ctx context.Context, logger *slog.Logger) {
	switch p, _ := ctx.Value(profileKey{}).(loadedProfile); {
	case p.path == "":
	case p.settings == 0:
		logger.Warn("the profile has no settings; authentication is off unless flags or the environment enable it", "profile", p.path, "settings", 0)
	default:
		logger.Info("loaded profile", "profile", p.path, "settings", p.settings)
	}
}

// checkAssignment validates one NAME=value line of a profile.
func checkAssignment(v envfile.Assignment) error {
	switch {
	case !isKnownVariable(v.Name) && hasPrefixFold(v.Name, "LOGBOOK_"):
		return unknownVariable(v.Name)
	case !isKnownVariable(v.Name):
		return fmt.Errorf("%s is not allowed; a profile sets LOGBOOK_* variables only", v.Name)
	case v.Name == "LOGBOOK_PROFILE":
		return fmt.Errorf("%s is not allowed; a profile cannot include another profile", v.Name)
	case v.Value == "" && isSecret(v.Name):
		return fmt.Errorf("%s is set to an empty value; give it a value or remove the line", v.Name)
	case isSecret(v.Name) && strings.ContainsFunc(v.Value, unicode.IsControl):
		return fmt.Errorf("%s is set to a value with a control character; use single quotes for a literal \\n", v.Name)
	case isServiceLink(v.Name, v.Value):
		return fmt.Errorf("%s is set to an address; it must be a port number", v.Name)
	}
	return nil
}
