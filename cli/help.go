package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/clipperhouse/displaywidth"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/terminal"
)

// helpWidth is the width of all help, in columns.
const helpWidth = 100

// commandGroup is a heading in a list of commands, with the commands' names in the order of the list.
type commandGroup struct {
	title string
	names []string
}

// rootGroups arrange the top-level commands for --help-all. A program needn't have all of them.
var rootGroups = []commandGroup{
	{"Develop a bot", []string{"new", "dev", "demo"}},
	{"Run a bot", []string{"setup", "start", "run"}},
	{"Control a worker", []string{"restart", "stop", "resume", "exec", "env"}},
	{"Deploy a worker", []string{"deploy", "rollback", "releases", "files"}},
	{"Monitor and troubleshoot", []string{
		"status", "logs", "errors", "why", "console", "doctor", "events", "wait", "debug",
	}},
	{"Manage the cluster", []string{"init", "join", "leave", "node", "drain", "undrain", "leader", "upgrade"}},
	{"Manage bots and shards", []string{"config", "bot", "worker", "shard", "takeover", "reshard"}},
	{"Manage a bot's data", []string{"kv", "timer", "dead-letter", "cache", "forget"}},
	{"Back up and recover", []string{"backup", "snapshot", "unhold", "recover"}},
	{"Manage credentials", []string{"admin-token", "join-token", "bot-token", "client-key", "tls"}},
	{"Other commands", []string{"version", "completion", "help"}},
}

// setHelp gives all commands grouped and wrapped help, except an author's commands that have their own templates.
func setHelp(root *cobra.Command, short everyday) {
	root.InitDefaultHelpCmd()
	help, _, _ := root.Find([]string{"help"}) // it was just added
	help.Args = terminal.CheckHelpTopic
	templateHelp := root.HelpFunc()
	templateUsage := root.UsageFunc()
	root.SetHelpFunc(func(c *cobra.Command, args []string) {
		if c.HelpTemplate() != root.HelpTemplate() {
			templateHelp(c, args)
			return
		}
		_, _ = io.WriteString(c.OutOrStdout(), description(c)+c.UsageString())
	})
	root.SetUsageFunc(func(c *cobra.Command) error {
		if c.UsageTemplate() != root.UsageTemplate() {
			return templateUsage(c)
		}
		usage := usageText
		if wantsShortHelp(c) {
			usage = short.usageText
		}
		_, err := io.WriteString(c.OutOrStderr(), usage(c))
		return err
	})
}

// description returns the text above a command's usage. Line breaks and indentation are kept.
func description(c *cobra.Command) string {
	var b strings.Builder
	for line := range strings.Lines(strings.TrimSpace(cmp.Or(c.Long, c.Short))) {
		text := strings.TrimLeft(line, " ")
		b.WriteString(wrapLine(line[:len(line)-len(text)], strings.TrimSuffix(text, "\n")))
	}
	return b.String() + "\n"
}

// wrapLine returns prefix and text in lines of at most helpWidth, indented to the end of prefix.
// It doesn't break a word.
func wrapLine(prefix, text string) string {
	var b strings.Builder
	words := strings.Split(text, " ")
	line := prefix + words[0]
	for _, word := range words[1:] {
		if displaywidth.String(line+" "+word) <= helpWidth {
			line += " " + word
			continue
		}
		b.WriteString(line + "\n")
		line = strings.Repeat(" ", displaywidth.String(prefix)) + word
	}
	return b.String() + line + "\n"
}

// helpSections collects the parts of a usage text.
type helpSections []string

// add appends a section unless its body is empty.
func (s *helpSections) add(title, body string) {
	if body != "" {
		*s = append(*s, title+":\n"+strings.TrimRight(body, "\n")+"\n")
	}
}

// note appends lines without a title.
func (s *helpSections) note(text string) {
	var b strings.Builder
	for line := range strings.SplitSeq(text, "\n") {
		b.WriteString(wrapLine("", line))
	}
	*s = append(*s, b.String())
}

func (s *helpSections) String() string { return strings.Join(*s, "\n") }

func usageText(c *cobra.Command) string {
	var s helpSections
	s.add("Usage", synopsis(c))
	if len(c.Aliases) > 0 {
		s.add("Aliases", wrapLine("  ", c.NameAndAliases()))
	}
	s.add("Examples", c.Example) // not wrapped, so that they can be pasted
	s.addCommands(c)
	s.addFlags(c.LocalFlags())
	s.add("Global flags", flagList(c.InheritedFlags()))
	if c.HasAvailableSubCommands() {
		s.note("Run `" + c.CommandPath() + " COMMAND --help` for more about a command.")
	}
	return s.String()
}

func synopsis(c *cobra.Command) string {
	if !c.HasAvailableSubCommands() {
		return wrapLine("  ", c.UseLine())
	}
	text := wrapLine("  ", c.CommandPath()+" COMMAND [flags]")
	if c.Use != c.Name() { // it also takes arguments
		text += wrapLine("  ", c.UseLine())
	}
	return text
}

// addCommands lists all subcommands of c.
func (s *helpSections) addCommands(c *cobra.Command) {
	if c.HasParent() {
		s.addGroups(c.Commands(), "Commands", cobraGroups(c))
		return
	}
	s.addGroups(c.Commands(), "This bot's commands", rootGroups)
}

func inGroups(groups []commandGroup, name string) bool {
	return slices.ContainsFunc(groups, func(g commandGroup) bool { return slices.Contains(g.names, name) })
}

// addGroups lists commands by group. Those without a group come first, under title, because at the top level they are
// the commands that the bot's author has added.
func (s *helpSections) addGroups(commands []*cobra.Command, title string, groups []commandGroup) {
	lines := make(map[string]string)
	ungrouped := commandGroup{title: title}
	for _, sub := range commands {
		name := sub.Name()
		if sub.Hidden || sub.Deprecated != "" {
			continue
		}
		lines[name] += wrapLine(fmt.Sprintf("  %-*s  ", sub.NamePadding(), name), sub.Short)
		if !inGroups(groups, name) {
			ungrouped.names = append(ungrouped.names, name)
		}
	}
	for _, g := range append([]commandGroup{ungrouped}, groups...) {
		var body strings.Builder
		for _, name := range g.names {
			body.WriteString(lines[name])
		}
		s.add(g.title, body.String())
	}
}

// cobraGroups returns the groups that an author has given a command with AddGroup.
func cobraGroups(c *cobra.Command) (groups []commandGroup) {
	for _, own := range c.Groups() {
		g := commandGroup{title: strings.TrimSuffix(own.Title, ":")}
		for _, sub := range c.Commands() {
			if sub.GroupID == own.ID {
				g.names = append(g.names, sub.Name())
			}
		}
		groups = append(groups, g)
	}
	return groups
}

// AddFlags lists the flags that come from FlagGroups under their headings, and then the others.
func (s *helpSections) addFlags(fs *pflag.FlagSet) {
	title := "Flags"
	for _, g := range input.FlagGroups {
		set := new(pflag.FlagSet) // keeps the order of the table
		for _, d := range g.Flags {
			if f := fs.Lookup(d.Name); f != nil && input.FromTable(f) {
				set.AddFlag(f)
				title = "Other flags"
			}
		}
		s.add(g.Title, flagList(set))
	}
	others := new(pflag.FlagSet)
	fs.VisitAll(func(f *pflag.Flag) {
		if !input.FromTable(f) {
			others.AddFlag(f)
		}
	})
	s.add(title, flagList(others))
}

// flagList returns the lines of help for some flags. A switch is shown as --json, where pflag would show
// --json[=true|false].
func flagList(flags *pflag.FlagSet) string {
	shown := &pflag.FlagSet{SortFlags: flags.SortFlags}
	flags.VisitAll(func(f *pflag.Flag) {
		flag := *f
		if f.Value.Type() == "bool" {
			flag.Value = plainSwitch{f.Value}
		}
		shown.AddFlag(&flag)
	})
	return shown.FlagUsagesWrapped(helpWidth)
}

// plainSwitch passes for pflag's other kind of switch, whose help has no values.
type plainSwitch struct{ pflag.Value }

func (plainSwitch) Type() string     { return "boolfunc" }
func (plainSwitch) IsBoolFlag() bool { return true }
