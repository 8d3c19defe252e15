package cli

import (
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/cli/input"
)

// helpAllFlag asks for the whole help of a command whose --help shows only what is needed every day.
const helpAllFlag = "help-all"

// everyday is the part of the command line that --help shows.
type everyday struct {
	commands   []commandGroup
	startFlags []string
	extra      []*cobra.Command // the program's own commands, which are always shown
}

// workerEveryday is for the stock binary, with which people run a bot in discord.js or discord.py.
var workerEveryday = everyday{
	commands: []commandGroup{
		{"See how the bot is doing", []string{"status", "logs", "errors", "why", "console"}},
		{"Deploy and control it", []string{
			"deploy", "rollback", "releases", "restart", "stop", "resume", "exec", "env", "files", "config",
		}},
		{"Get started", []string{"dev", "start", "setup", "doctor", "new", "demo"}},
		{"Run it on several machines", []string{"join", "node"}},
	},
	startFlags: []string{
		"bootstrap", "join", "join-token-file", "token-file", "files", "accept-deploys",
		"id", "data-dir", "cluster-addr", "http-addr", "backup-dir", "config",
	},
}

// authorEveryday is for the binary of a bot in Go.
var authorEveryday = everyday{
	commands: []commandGroup{
		{"Run the bot", []string{"dev", "start", "setup", "deploy", "rollback", "env"}},
		{"See how it is doing", []string{"status", "logs", "errors", "why", "events", "doctor", "console"}},
		{"Manage its data and settings", []string{"kv", "timer", "dead-letter", "config", "backup"}},
		{"Run it on several machines", []string{"join", "node"}},
	},
	startFlags: []string{
		"bootstrap", "join", "join-token-file", "token-file",
		"id", "data-dir", "cluster-addr", "http-addr", "backup-dir", "config",
	},
}

// everydayOf returns what the users of a program need every day.
func everydayOf(o *Options) everyday {
	e := workerEveryday
	if len(o.Programs) > 0 {
		e = authorEveryday
		e.commands = slices.Clone(e.commands)
		// An author's command stays among his own, even if it has the name of a built-in one. Bot.Run adds dev.
		isAuthors := func(name string) bool { return name != "dev" && o.hasExtra(name) }
		for i, g := range e.commands {
			e.commands[i].names = slices.DeleteFunc(slices.Clone(g.names), isAuthors)
		}
	}
	e.extra = o.Extra
	return e
}

// addHelpAll makes the --help of c short, and gives c a flag for the whole of it.
func addHelpAll(c *cobra.Command, usage string) {
	c.Flags().Var(&helpAllValue{flags: c.Flags()}, helpAllFlag, usage)
	c.Flags().Lookup(helpAllFlag).NoOptDefVal = "true"
}

// helpAllValue also sets --help, which is the only flag for which cobra prints help instead of running the command.
type helpAllValue struct {
	input.BoolValue
	flags *pflag.FlagSet
}

func (v *helpAllValue) Set(text string) error {
	if err := v.BoolValue.Set(text); err != nil || !v.Yes {
		return err
	}
	return v.flags.Set("help", "true")
}

// wantsShortHelp reports whether c has a short help, and the user hasn't asked for the whole.
func wantsShortHelp(c *cobra.Command) bool {
	f := c.Flags().Lookup(helpAllFlag)
	if f == nil {
		return false
	}
	all, ours := f.Value.(*helpAllValue)
	return ours && !all.Yes
}

// usageText returns the short usage of the root command or of start.
func (e everyday) usageText(c *cobra.Command) string {
	var s helpSections
	s.add("Usage", synopsis(c))
	s.add("Examples", c.Example)
	if c.HasParent() {
		s.add("Everyday flags", e.flagUsages(c))
		s.note("Run `" + c.CommandPath() + " --help-all` for all flags.")
		return s.String()
	}
	s.addGroups(e.listed(c), "This bot's commands", e.commands)
	s.add("Global flags", flagList(c.PersistentFlags()))
	s.note("Run `" + c.Name() + " COMMAND --help` for more about a command.\n" +
		"Run `" + c.Name() + " --help-all` for all commands: shards, backups, credentials and more.")
	return s.String()
}

// listed returns the commands of the short help.
func (e everyday) listed(root *cobra.Command) []*cobra.Command {
	return slices.DeleteFunc(slices.Clone(root.Commands()), func(c *cobra.Command) bool {
		return !inGroups(e.commands, c.Name()) && !slices.Contains(e.extra, c)
	})
}

func (e everyday) flagUsages(start *cobra.Command) string {
	set := new(pflag.FlagSet) // keeps the order of the list
	for _, name := range e.startFlags {
		set.AddFlag(start.Flags().Lookup(name))
	}
	return flagList(set)
}
