package terminal

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/internal/input/suggest"
)

// MarkUsageErrors turns cobra's argument errors into usage errors for c and its subcommands, including an
// author's commands and cobra's own.
func MarkUsageErrors(c *cobra.Command) {
	if args := c.Args; args != nil {
		c.Args = func(cmd *cobra.Command, given []string) error {
			if err := args(cmd, given); err != nil {
				return &UsageError{err}
			}
			return nil
		}
	}
	if c.HasSubCommands() && !c.Runnable() {
		c.RunE = func(cmd *cobra.Command, given []string) error {
			if len(given) == 0 {
				return cmd.Help()
			}
			return unknownCommandError(cmd, given[0])
		}
		c.Args = cobra.ArbitraryArgs
	}
	for _, sub := range c.Commands() {
		MarkUsageErrors(sub)
	}
}

// CheckHelpTopic is the Args of the command help, which would otherwise answer a mistyped name with the general help.
func CheckHelpTopic(help *cobra.Command, words []string) error {
	topic, rest, err := help.Root().Find(words)
	if err == nil && len(rest) > 0 && topic.HasSubCommands() {
		return unknownCommandError(topic, rest[0])
	}
	return err
}

// pm2Commands says what to use instead of those commands of pm2 that botnode lacks.
var pm2Commands = map[string]string{
	"ls":       "use `botnode status`",
	"list":     "use `botnode status`",
	"ps":       "use `botnode status`",
	"show":     "use `botnode status`",
	"describe": "use `botnode status`",
	"monit":    "use `botnode status --watch`, or `botnode logs -f` for the bot's output",
	"reload":   "use `botnode restart`, or `botnode deploy` for new code",
	"delete":   "`botnode stop` keeps the bot stopped; `botnode setup --uninstall` saves and removes it",
	"save":     "nothing needs saving, since the cluster keeps its state on disk",
}

// misplacedCommands says where to find what people look for at the top level.
var misplacedCommands = map[string]string{
	"restore":   "`botnode files restore` puts back the bot's files, and `botnode backup restore` the whole state",
	"install":   "`botnode setup` installs botnode and the bot on your servers",
	"uninstall": "`botnode setup --uninstall` saves the bot, and removes it from its servers",
	"remove":    hintRemove,
	"rm":        hintRemove,
}

const hintRemove = "`botnode setup --remove HOST` takes a server out of the cluster, " +
	"and `botnode setup --uninstall` saves and removes the bot; without setup, see `botnode node remove`"

// unknownCommandError returns the error for an unknown command.
func unknownCommandError(cmd *cobra.Command, word string) error {
	if ours := cmp.Or(pm2Commands[word], misplacedCommands[word]); ours != "" && !cmd.HasParent() {
		return Usagef("unknown command %q for %q: %s", word, cmd.CommandPath(), ours)
	}
	if near := suggestCommand(cmd, word); near != "" {
		return Usagef("unknown command %q for %q: did you mean %q?", word, cmd.CommandPath(), near)
	}
	return Usagef("unknown command %q for %q", word, cmd.CommandPath())
}

// suggestCommand returns the command that a mistyped one may stand for, or "".
func suggestCommand(cmd *cobra.Command, word string) string {
	near := cmd.SuggestionsFor(word)
	if len(near) > 0 {
		return cmp.Or(suggest.Closest(word, near), near[0])
	}
	var aliases []string
	for _, sub := range cmd.Commands() {
		aliases = append(aliases, sub.Aliases...)
	}
	return suggest.Closest(word, aliases)
}

// FlagError returns the error for a flag that can't be parsed. It never echoes the value of an
// unknown flag, which may be a token.
func FlagError(cmd *cobra.Command, err error) error {
	missing, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return &UsageError{err}
	}
	name := missing.GetSpecifiedName()
	dashes := "--"
	if group := missing.GetSpecifiedShortnames(); group != "" { // the user typed -id for --id
		name = group
		dashes = "-"
	}
	name, _, _ = strings.Cut(name, "=")
	if strings.HasSuffix(name, "token") {
		return Usagef("unknown flag: %s%s: a token on the command line is visible to other users%s",
			dashes, name, tokenAdvice(cmd, name))
	}
	var known []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) { known = append(known, f.Name) })
	if near := suggest.Closest(name, known); near != "" {
		return Usagef("unknown flag: %s%s: did you mean --%s?", dashes, name, near)
	}
	return Usagef("unknown flag: %s%s", dashes, name)
}

// tokenAdvice explains the safe way to pass a token that was given as a flag's value.
func tokenAdvice(cmd *cobra.Command, name string) string {
	for _, flag := range []string{name + "-file", "token-file", "join-token-file", "file"} {
		if cmd.Flags().Lookup(flag) != nil {
			return fmt.Sprintf(": put it in a file and use --%s", flag)
		}
	}
	return ": for the admin token, set BOTNODE_ADMIN_TOKEN or BOTNODE_ADMIN_TOKEN_FILE"
}
