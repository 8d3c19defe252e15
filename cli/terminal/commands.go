package terminal

import (
	"strings"

	"github.com/spf13/cobra"
)

// Group returns a command that only has subcommands.
func Group(use, short string, aliases []string, subs ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{
		Use: use, Short: short, Aliases: aliases, Args: cobra.ArbitraryArgs,
		SuggestionsMinimumDistance: 2,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return runGroup(cmd)
			}
			return unknownCommandError(cmd, args[0])
		},
	}
	c.AddCommand(subs...)
	return c
}

// runGroup runs a group that was called without a subcommand. Called by an alias, such as `nodes`, the group runs its
// list command. Called by its name, such as `node`, it prints its help.
func runGroup(cmd *cobra.Command) error {
	for _, sub := range cmd.Commands() {
		if sub.Name() == "list" && cmd.CalledAs() != cmd.Name() {
			sub.SetContext(cmd.Context())
			return sub.RunE(sub, nil)
		}
	}
	return cmd.Help()
}

// Exactly requires one argument for each name, and lists the names in its error.
func Exactly(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) == len(names) {
			return nil
		}
		if len(names) == 0 {
			return Usagef("%s takes no arguments, but got %q", cmd.CommandPath(), args[0])
		}
		if len(args) > len(names) {
			return Usagef("%s takes only %s, but got %d arguments",
				cmd.CommandPath(), strings.Join(names, " "), len(args))
		}
		return Usagef("%s needs %s", cmd.CommandPath(), strings.Join(names, " "))
	}
}
