package cli_test

import (
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/cli"
	"github.com/botnode/botnode/cli/demo"
	"github.com/botnode/botnode/cli/dev"
	"github.com/botnode/botnode/cli/scaffold"
)

func stockCommands() []*cobra.Command {
	return []*cobra.Command{scaffold.Command(""), demo.Command(), dev.Command(nil, nil)}
}

func ownCommand(name, short string) *cobra.Command {
	return &cobra.Command{Use: name, Short: short, Run: func(c *cobra.Command, _ []string) { c.Print("ran " + name) }}
}

// succeeds runs a command line, checks its output against patterns, and returns it.
func succeeds(t *testing.T, line string, extra []*cobra.Command, patterns ...string) string {
	t.Helper()
	var out strings.Builder
	words := strings.Fields(line)
	code := cli.Run(t.Context(), cli.Options{
		Name: words[0], Args: words[1:], Extra: extra, Stdout: &out,
		LookupEnv: func(string) (string, bool) { return "", false },
	})
	if code != 0 {
		t.Errorf("%s: exit code %d", line, code)
	}
	for _, p := range patterns {
		if !regexp.MustCompile(p).MatchString(out.String()) {
			t.Errorf("%s: no %q in:\n%s", line, p, &out)
		}
	}
	return out.String()
}

func TestAllHelpIsCompleteAndFits100Columns(t *testing.T) {
	extra := func() []*cobra.Command {
		return append(stockCommands(), ownCommand("migrate", strings.Repeat("größer ", 40)))
	}
	var check func(c *cobra.Command)
	check = func(c *cobra.Command) {
		var listed []string
		for _, sub := range c.Commands() {
			if !sub.Hidden {
				listed = append(listed, `\n  `+sub.Name()+`  `)
				check(sub)
			}
		}
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden {
				listed = append(listed, `\n  (-., |    )--`+f.Name+` `)
			}
		})
		help := " --help"
		if c.Flags().Lookup("help-all") != nil {
			help = " --help-all"
		}
		text := succeeds(t, c.CommandPath()+help, extra(), listed...) + succeeds(t, c.CommandPath()+" -h", extra())
		for line := range strings.SplitSeq(text, "\n") {
			if n := utf8.RuneCountInString(line); n > 100 {
				t.Errorf("%s: %d columns: %s", c.CommandPath(), n, line)
			}
		}
	}
	for _, name := range []string{"botnode", "moderator"} {
		commands := extra()
		succeeds(t, name+" version", commands)
		check(commands[0].Root())
	}
}

func TestHelpGroups(t *testing.T) {
	out := succeeds(t, "botnode --help-all", stockCommands(),
		`Develop a bot:\n  new .*\n  dev .*\n  demo `, `Back up and recover:\n  backup `)
	if strings.Contains(out, "This bot's commands") {
		t.Errorf("a built-in command has no group:\n%s", out)
	}
	succeeds(t, "mybot --help-all", []*cobra.Command{ownCommand("migrate", "Migrate")},
		`This bot's commands:\n  migrate +Migrate\n\nRun a bot:`)
	succeeds(t, "botnode start --help-all", nil,
		`Backup flags:\n +--backup-dir `, `Other flags:\n  -h, .*\n.*\n\nGlobal`)
	succeeds(t, "botnode help recover", nil, `\nFlags:\n +--data-dir `)
}

func TestHelpShowsWhatIsNeededEveryDay(t *testing.T) {
	for _, c := range []struct {
		line     string
		inGo     bool
		has, not string
	}{
		{"--help", false, `(?s)doing:\n  status .*\n  deploy .*\n  start .*--help-all`, `\n  (kv|reshard|tls) `},
		{"--help", false, `machines:\n  join .*\n  node `, `\n  (leave|drain) `},
		{"--help", true, `machines:\n  join .*\n  node `, `\n  (leave|drain) `},
		{"", false, `doing:\n  status `, `\n  reshard `},
		{"start --help", false, `(?s)-- node bot.js.*--accept-deploys .*start --help-all`, `--hold-rules`},
		{"help start", false, `--files `, `--hold-rules`},
		{"--help", true, `(?s)commands:\n  deploy +Own\n.*\n  start .*\n  rollback .*\n  kv `, `\n  (exec|files|reshard) `},
		{"start --help", true, `mybot start --bootstrap\n`, `--accept-deploys|bot\.js`},
	} {
		var out strings.Builder
		o := cli.Options{Args: strings.Fields(c.line), Stdout: &out, Extra: stockCommands()}
		if c.inGo {
			o.Name = "mybot"
			o.Programs = []cli.Program{{}}
			o.Extra = []*cobra.Command{ownCommand("deploy", "Own")}
		}
		code := cli.Run(t.Context(), o)
		text := out.String()
		right := regexp.MustCompile(c.has).MatchString(text) && !regexp.MustCompile(c.not).MatchString(text)
		if code != 0 || !right || strings.Count(text, "\n") > 50 {
			t.Errorf("%+v: exit code %d:\n%s", c, code, text)
		}
	}
}

func TestWordsOfPM2NameOurCommands(t *testing.T) {
	for word, want := range map[string]string{
		"ls": "botnode status", "list": "botnode status", "ps": "botnode status", "monit": "botnode status --watch",
		"reload": "botnode restart", "delete": "botnode stop",
	} {
		var out strings.Builder
		code := cli.Run(t.Context(), cli.Options{Args: []string{word, "mybot"}, Stderr: &out})
		if code != 2 || !strings.Contains(out.String(), "`"+want+"`") {
			t.Errorf("%s: exit code %d: %s", word, code, &out)
		}
	}
}

func TestAuthorsKeepTheirHelp(t *testing.T) {
	db, up, down := ownCommand("db", ""), ownCommand("up", ""), ownCommand("down", "")
	db.AddGroup(&cobra.Group{ID: "schema", Title: "Schema:"})
	up.GroupID = "schema"
	up.SetHelpTemplate("own help")
	down.SetUsageTemplate("own usage")
	db.AddCommand(up, down)
	for line, want := range map[string]string{"db": `Schema:\n  up `, "db up": "^own help$", "db down": "own usage$"} {
		succeeds(t, "mybot "+line+" --help", []*cobra.Command{db}, want)
	}
}

func TestAuthorsKeepTheirBackupCommand(t *testing.T) {
	own := func() []*cobra.Command { return []*cobra.Command{ownCommand("backup", "")} }
	succeeds(t, "mybot backup", own(), "^ran backup$")
	succeeds(t, "mybot snapshot restore --help", own(), "mybot snapshot restore --yes")
	succeeds(t, "mybot snapshot restore --help", nil, "mybot backup restore --yes")
}

func TestAuthorsKeepTheirUnholdCommand(t *testing.T) {
	own := func() []*cobra.Command { return []*cobra.Command{ownCommand("unhold", "")} }
	succeeds(t, "mybot unhold", own(), "^ran unhold$")
}
