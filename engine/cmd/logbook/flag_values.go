package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// decimalValue wraps an integer flag so that leading zeros do not select octal.
type decimalValue struct{ pflag.Value }

func (n decimalValue) Set(v string) error {
	text := strings.TrimSpace(v)
	sign := ""
	if text != "" && (text[0] == '-' || text[0] == '+') {
		sign, text = strings.TrimPrefix(text[:1], "+"), text[1:]
	}
	if short := strings.TrimLeft(text, "0"); short != text && strings.Trim(text, "0123456789_") == "" {
		text = "0" + short
		if short != "" {
			text = strings.TrimLeft(short, "_")
		}
	}
	return n.Value.Set(sign + text)
}

// trackedValue wraps a flag's value. If the flag is given more than once, it keeps the earlier values for a warning.
type trackedValue struct {
	pflag.Value
	before []string
	typed  bool
}

func (g *trackedValue) Set(v string) error {
	before := g.String()
	err := g.Value.Set(v)
	if g.typed && err == nil && before != g.String() {
		g.before = append(g.before, redactPassword(before))
	}
	g.typed = true
	return err
}

// wrapFlagValues makes the flags of cmd and its subcommands parse integers as decimal and detect being given twice.
func wrapFlagValues(cmd *cobra.Command) {
	for _, flags := range []*pflag.FlagSet{cmd.Flags(), cmd.PersistentFlags()} {
		flags.VisitAll(func(f *pflag.Flag) {
			if _, done := f.Value.(*trackedValue); done {
				return
			}
			if _, list := f.Value.(pflag.SliceValue); list {
				return
			}
			if _, own := f.Value.(*byteSize); !own && strings.HasPrefix(strings.TrimPrefix(f.Value.Type(), "u"), "int") {
				f.Value = decimalValue{f.Value}
			}
			f.Value = &trackedValue{Value: f.Value}
		})
	}
	for _, below := range cmd.Commands() {
		wrapFlagValues(below)
	}
}

// repeatedFlagNotes returns a note for each flag that was given conflicting values. It skips token flags, whose values
// are secret.
func repeatedFlagNotes(cmd *cobra.Command) (notes []string) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if g, ok := f.Value.(*trackedValue); ok && len(g.before) > 0 && !strings.Contains(f.Name, "token") {
			notes = append(notes, fmt.Sprintf("--%s was given more than once; using %s instead of %s",
				f.Name, cmp.Or(redactPassword(g.String()), "an empty value"), strings.Join(g.before, " or ")))
		}
	})
	return notes
}

// checkEmpty returns an error if a flag that must not be empty was given an empty value.
func checkEmpty(cmd *cobra.Command) error {
	for _, name := range rulesOf(cmd).nonEmpty {
		f := cmd.Flag(name)
		if !f.Changed {
			continue
		}
		values := []string{f.Value.String()}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		if len(values) == 0 || slices.ContainsFunc(values, func(v string) bool { return strings.TrimSpace(v) == "" }) {
			return usageError{fmt.Errorf("--%s is empty%s", name, emptyValueHint)}
		}
	}
	return nil
}

const emptyValueHint = "; is a shell variable unset?"

// describeInvalidValue rewrites a flag parsing error to state the expected type.
func describeInvalidValue(invalid *pflag.InvalidValueError) error {
	f, typed := invalid.GetFlag(), invalid.GetValue()
	if strings.TrimSpace(typed) == "" {
		return fmt.Errorf("--%s is empty%s", f.Name, emptyValueHint)
	}

	cause := errors.Unwrap(invalid)
	switch {
	case f.Value.Type() == "intSlice":
		return fmt.Errorf("--%s is %q; it must be a comma-separated list of integers", f.Name, typed)
	case strings.HasPrefix(cause.Error(), "must be "): // pflag's own numbers and booleans
		return fmt.Errorf("--%s is %q; it %w", f.Name, typed, cause)
	}
	return fmt.Errorf("--%s has the invalid value %q: %w", f.Name, typed, cause)
}
