package main

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// plainBool hides a value's IsBoolFlag method, for which pflag would print --flag[=true|false].
type plainBool struct{ pflag.Value }

// showBooleanFlagsPlainly makes the help of every command list a boolean flag by its name alone.
func showBooleanFlagsPlainly(root *cobra.Command) {
	usage := root.UsageFunc()
	root.SetUsageFunc(func(cmd *cobra.Command) error {
		original := map[*pflag.Flag]pflag.Value{}
		for _, flags := range []*pflag.FlagSet{cmd.LocalFlags(), cmd.InheritedFlags()} {
			flags.VisitAll(func(f *pflag.Flag) {
				if f.Value.Type() == "bool" {
					original[f], f.Value = f.Value, plainBool{f.Value}
				}
			})
		}

		err := usage(cmd)
		for f, value := range original {
			f.Value = value
		}
		return err
	})
}
