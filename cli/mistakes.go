package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/internal/nearest"
)

// mistakes turns cobra's argument errors into usage errors for c and its subcommands, including an
// author's commands and cobra's own.
func mistakes(c *cobra.Command) {
	if args := c.Args; args != nil {
		c.Args = func(cmd *cobra.Command, given []string) error {
			if err := args(cmd, given); err != nil {
				return &usageError{err}
			}
			return nil
		}
	}
	if c.HasSubCommands() && !c.Runnable() {
		c.RunE = func(cmd *cobra.Command, given []string) error {
			if len(given) == 0 {
				return cmd.Help()
			}
			return wrongCommand(cmd, given[0])
		}
		c.Args = cobra.ArbitraryArgs
	}
	for _, sub := range c.Commands() {
		mistakes(sub)
	}
}

// wrongCommand returns the error for an unknown command.
func wrongCommand(cmd *cobra.Command, word string) error {
	if near := guess(cmd, word); near != "" {
		return usagef("unknown command %q for %q: did you mean %q?", word, cmd.CommandPath(), near)
	}
	return usagef("unknown command %q for %q", word, cmd.CommandPath())
}

// guess returns the command that a mistyped one may stand for, or "".
func guess(cmd *cobra.Command, word string) string {
	near := cmd.SuggestionsFor(word)
	if best := nearest.Of(word, near); best != "" || len(near) == 0 {
		return best
	}
	return near[0]
}

// wrongFlag returns the error for a flag that can't be parsed. It never echoes the value of an
// unknown flag, which may be a token.
func wrongFlag(cmd *cobra.Command, err error) error {
	missing, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return &usageError{err}
	}
	name, dashes := missing.GetSpecifiedName(), "--"
	if group := missing.GetSpecifiedShortnames(); group != "" { // -id for --id
		name, dashes = group, "-"
	}
	name, _, _ = strings.Cut(name, "=")
	if strings.HasSuffix(name, "token") {
		return usagef("unknown flag: %s%s: others on this machine would see the token%s", dashes, name, tokenWay(cmd, name))
	}
	var known []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) { known = append(known, f.Name) })
	if near := nearest.Of(name, known); near != "" {
		return usagef("unknown flag: %s%s: did you mean --%s?", dashes, name, near)
	}
	return usagef("unknown flag: %s%s", dashes, name)
}

// tokenWay explains the safe way to pass a token that was given as a flag's value.
func tokenWay(cmd *cobra.Command, name string) string {
	for _, flag := range []string{name + "-file", "token-file", "join-token-file", "file"} {
		if cmd.Flags().Lookup(flag) != nil {
			return fmt.Sprintf(": put it into a file, and give that with --%s", flag)
		}
	}
	return ": the admin API's is in BOTNODE_ADMIN_TOKEN, or in the file that BOTNODE_ADMIN_TOKEN_FILE names"
}
