package cli

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/start"
	"github.com/botnode/botnode/internal/diagnostics/metrics"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/operator/setting"
	"github.com/botnode/botnode/node/report"
	"github.com/botnode/botnode/proxy"
	"github.com/botnode/botnode/transport"
)

// reference writes docs/reference.md.
func reference(extra []*cobra.Command) string {
	var b strings.Builder
	b.WriteString("# Reference\n\nThis page is generated from the code by `go test ./cli -run Reference -update`.\n")
	explained := map[string]bool{} // the explanations in the table of start
	section := func(title, intro string, scopes ...input.Scope) {
		fmt.Fprintf(&b, "\n## %s\n\n%s\n\n| flag | environment | file key | default | |\n|---|---|---|---|---|\n", title, intro)
		for _, d := range input.InScope(scopes...) {
			key := "`" + d.Key() + "`"
			switch {
			case d.NoFile || d.Scope == input.ScopeGlobal || scopes[0] == input.ScopeRun:
				key = ""
			case d.Scope == input.ScopeSeed:
				key = "`bots: NAME: " + d.Key() + "`"
			}
			usage := pipes(d.Usage)
			if scopes[0] == input.ScopeStart {
				explained[usage] = true
			} else if explained[usage] {
				usage = "as for `start`"
			}
			fmt.Fprintf(&b, "| `--%s` | `%s` | %s | %s | %s |\n",
				strings.TrimSpace(d.Name+" "+pipes(d.Value)), d.Env(), key, defaultText(d.Def), usage)
		}
	}
	section("start", "Precedence: flag, environment, file. No flag takes a token as its value.\n\n"+
		"In all three, write a duration as `90s`, `1h30m`, `1d` or `2w`. "+
		"Write a size as `256MiB`: `Mi` and `M` are the same, "+
		"and `MB` is a million bytes. A path may begin with `~`. An unknown `BOTNODE_*` variable "+
		"causes a warning.", input.ScopeStart)
	section("start: seeds of the bot's configuration", "These set the initial configuration of a new bot. Once the bot exists, change it with `botnode config`.", input.ScopeSeed)
	section("run", "Pass the client key in `BOTNODE_CLIENT_KEY` or `--client-key-file`.", input.ScopeRun)
	section("Every command that speaks to a node", "Pass the admin token in `BOTNODE_ADMIN_TOKEN` or `BOTNODE_ADMIN_TOKEN_FILE`.", input.ScopeGlobal)
	b.WriteString("\n## A bot's section in the file\n\nThese keys go under `bots: NAME:`. `start` uses them for a new bot, and `config apply` for an existing one. " +
		"A key can be set once its [rules version](upgrade.md#features-that-need-a-rules-version) is active.\n")
	settingTable(&b, setting.Replicated, setting.OverridesFlag, setting.Local)
	fmt.Fprintf(&b, "| `%s` | | your own settings for this bot, which override the top-level `%s:`; local to this node, not replicated | at the node's next start | |\n", input.AppKey, input.AppKey)
	b.WriteString("\n## A bot's secret settings\n\n`botnode config set KEY` asks for the value. No file has these keys.\n")
	settingTable(&b, setting.Secret)
	commandTables(&b, newApp(Options{Extra: extra}).root)
	b.WriteString("\n## The admin API\n\nRoutes are under `/v1`. Each requires a right of the admin token: operator includes read, and admin includes both. deploy includes read, and no other right includes deploy. " +
		"Changing the Discord API address, or passing a session to `connect`, also requires admin, because the bot's token is sent to that address. " +
		"A read returns the node's local state; with `?consistency=linearizable` " +
		"it first waits for all committed writes. " +
		"`/livez` and `/readyz` need no token, and `/metrics` requires read. The console logs in with `POST /session` and out with `DELETE /session`.\n\n| route | right |\n|---|---|\n")
	for _, r := range admin.Routes() {
		fmt.Fprintf(&b, "| `%s` | %s |\n", r.Pattern, r.Right)
	}
	limitTable(&b)
	metricTables(&b)
	return b.String()
}

// settingTable writes the rows of some scopes.
func settingTable(b *strings.Builder, scopes ...setting.Scope) {
	b.WriteString("\n| key | default | | takes effect | rules version |\n|---|---|---|---|---|\n")
	for _, row := range setting.Rows {
		if !slices.Contains(scopes, row.Scope) {
			continue
		}
		description := row.Description
		if row.Scope == setting.OverridesFlag {
			description = "overrides `--" + row.Flag() + "` on all nodes; default removes the key"
		}
		rules := ""
		if row.Rules > 0 {
			rules = fmt.Sprint(row.Rules)
		}
		fmt.Fprintf(b, "| `%s` | %s | %s | %s | %s |\n",
			row.Key, input.ShownValue(row, row.Default), pipes(description), row.Effect, rules)
	}
}

// commandTables writes the section about commands.
func commandTables(b *strings.Builder, root *cobra.Command) {
	b.WriteString("\n## Commands\n\n`botnode COMMAND --help` explains the flags. Those of `start` and `run` are above.\n" +
		"`botnode --help` and `botnode start --help` show what is needed every day, and `--help-all` shows everything.\n\n" +
		"| command | | flags |\n|---|---|---|\n")
	walk(root, func(c *cobra.Command) {
		if c.HasSubCommands() && c.Name() != "doctor" || c.Name() == "help" || c.Hidden {
			return
		}
		var names []string
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if !input.FromTable(f) && !f.Hidden && f.Name != helpAllFlag {
				names = append(names, "`--"+f.Name+"`")
			}
		})
		use := strings.TrimSuffix(c.UseLine(), " [flags]")
		fmt.Fprintf(b, "| `%s` | %s | %s |\n", pipes(use), pipes(c.Short), strings.Join(names, " "))
	})
	b.WriteString("\n### Aliases\n\n| alias | same as |\n|---|---|\n")
	for _, c := range root.Commands() {
		for _, alias := range c.Aliases {
			if alias != "snapshot" {
				fmt.Fprintf(b, "| `botnode %s` | `%s` |\n", alias, c.CommandPath())
				continue
			}
			for _, sub := range c.Commands() { // released under these names
				fmt.Fprintf(b, "| `botnode %s %s` | `%s` |\n", alias, sub.Name(), sub.CommandPath())
			}
		}
	}
	b.WriteString("\n`admin-token create` and `client-key create` both accept `--right` and `--rights`. " +
		"If your bot has its own `backup` command, use `snapshot` for the built-in one.\n" +
		"\n### JSON output\n\n`--json` doesn't change the exit code.\n\n" +
		"`doctor --json` prints `ok` and a list of `checks`, each with `name`, `ok`, `message` and, if it failed, " +
		"a `hint`. The name is a [problem's code](errors.md), or one of `reachable`, `version`, `ready`, `worker`, " +
		"`backup`, `state`, `clock`, `fsync`, `log_store`, `join`, `tcp`, `udp`, `disk`, `lag` and `certificate`; it may repeat. " +
		"Problems and the last six checks are listed only when they fail. " +
		"If the checks couldn't finish, `error` says why. " +
		"`doctor discord --json` has the same form, with [its own names](real-discord.md#what-it-checks); " +
		"a check that wasn't made has `skipped`.\n\n" +
		"`backup inspect --json` prints the header (`cluster`, `node`, `version`, `created`, `index`, `term`, " +
		"`generation`, `digest`, `counts`, `encryption`, `addrs`, `tls`, `occasion`), `format`, `size_bytes`, " +
		"`state_verified` " +
		"and a list of `bots` with their counts. For an encrypted backup without its key, `state_verified` is false " +
		"and the list is empty. For a corrupt file it prints only the error, on standard error.\n\n" +
		"`backup save --json` prints the header, `format` and `size_bytes`.\n\n" +
		"`backup list --json` prints `backups`, each with `name`, `file`, `time`, `size_bytes`, `index`, `occasion` " +
		"and `places`, and `unlisted`, which has a `place` and a `why` for each place that couldn't be asked.\n")
}

// metricTables writes the section about metrics.
func metricTables(b *strings.Builder) {
	own, libraries := metrics.List()
	labels := func(m metrics.MetricDoc) string {
		if len(m.Labels) == 0 {
			return ""
		}
		return "`" + strings.Join(m.Labels, "`, `") + "`"
	}
	b.WriteString("\n## Metrics\n\nServed at `/metrics`, along with those of the Go runtime and the process (`go_`, `process_`). " +
		"[monitoring.md](monitoring.md) says which to watch.\n\n| metric | type | labels | |\n|---|---|---|---|\n")
	for _, m := range own {
		fmt.Fprintf(b, "| `%s` | %s | %s | %s |\n", m.Name, m.Type, labels(m), pipes(m.Help))
	}
	b.WriteString("\n### Raft and memberlist metrics\n\nSummaries have the median, 0.9 and 0.99 of the last ten seconds.\n\n" +
		"| metric | type | labels | |\n|---|---|---|---|\n")
	for _, m := range libraries {
		fmt.Fprintf(b, "| `%s` | %s | %s | %s |\n", m.Name, m.Type, labels(m), pipes(m.Help))
	}
}

// limitTable writes the section about limits.
func limitTable(b *strings.Builder) {
	b.WriteString("\nLists of keys, timers and dead letters are paginated, and so is a guild's list with " +
		"`?limit=`. For the next page, pass the response's `Botnode-Cursor` header as `?cursor=`. " +
		"The lists of dead letters and of their groups, and `POST /dead-letters/retry` and `/drop`, filter by `?group=`, `?handler=` and `?guild=`. " +
		"A dead letter's payload requires operator. `GET /series` takes `?span=hour` or `day`, and `?handler=`. " +
		"`GET /cache/search?q=` takes part of a name, or comma-separated IDs. " +
		"`POST /kv` writes a list of keys in the form of [`kv import`](recovery.md#import-and-export-keys). " +
		"Timers are sorted by due time; `Botnode-Total` says how many there are, `?function=` filters by function. Timers are stored as keys, which `GET /kv?timers=false` leaves out.\n" +
		"\n## Limits\n\n| what | maximum | error message |\n|---|---|---|\n")
	for _, l := range limits() {
		says := "-"
		if l[2] != "" {
			says = "... " + l[2] + " ..."
		}
		fmt.Fprintf(b, "| %s | %s | %s |\n", pipes(l[0]), pipes(l[1]), says)
	}
}

func limits() [][3]string {
	files := [][3]string{
		{"a configuration file", fmt.Sprintf("%d MiB", input.MaxFile>>20), ""},
		{"a token file", fmt.Sprintf("%d bytes", input.MaxTokenFile), ""},
		{"what the handlers of an event write to the store", fmt.Sprintf("%d MiB, compressed", transport.MaxMessage>>20), ""},
	}
	bundle := [][3]string{
		{"a node's log in a bundle", fmt.Sprintf("the last %d MiB", start.MaxLogTail>>20), ""},
		{"another node's part of a bundle (replaced by an error if it exceeds this)", fmt.Sprintf(
			"about %d MiB, compressed, within %.0f s after the profile", transport.MaxMessage*3/4>>20,
			report.BundleTimeout.Seconds()), ""},
	}
	return slices.Concat(files, admin.Limits(), bundle, proxy.Limits())
}

// pipes keeps a text inside its cell of a table.
func pipes(s string) string { return strings.ReplaceAll(s, "|", `\|`) }

func defaultText(def any) string {
	switch text := fmt.Sprint(def); text {
	case "", "[]", "0", "false":
		return ""
	default:
		return "`" + text + "`"
	}
}

func walk(c *cobra.Command, f func(*cobra.Command)) {
	f(c)
	for _, sub := range c.Commands() {
		walk(sub, f)
	}
}

// TestFlagValues: what the help shows for a flag's value is a word. The flags' library takes it from the first text in
// backquotes, where there is one.
func TestFlagValues(t *testing.T) {
	walk(newApp(Options{}).root, func(c *cobra.Command) {
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if value, _ := pflag.UnquoteUsage(f); strings.ContainsRune(value, ' ') {
				t.Errorf("%s --%s: %q stands for its value", c.CommandPath(), f.Name, value)
			}
		})
	})
}

// CheckReference compares docs/reference.md with what it is made from. It gets the commands
// that are made elsewhere.
func CheckReference(t *testing.T, extra ...*cobra.Command) {
	t.Helper()
	path, want := filepath.Join("..", "docs", "reference.md"), reference(extra)
	if *update {
		must(t, os.WriteFile(path, []byte(want), 0o644))
	}
	have, err := os.ReadFile(path)
	if err != nil || string(have) != want {
		t.Errorf("docs/reference.md is not current (%v): go test ./cli -run Reference -update", err)
	}
}

// TestCommands: the contract's commands are there, and say what they do.
func TestCommands(t *testing.T) {
	root := newApp(Options{}).root
	for _, path := range []string{
		"start", "join", "leave", "status", "wait", "doctor", "version", "node list", "node show", "node drain", "node undrain",
		"node remove", "node promote", "node demote", "members", "drain", "undrain", "leader transfer", "shard list", "shard show", "shard move",
		"shard connect", "shard disconnect", "shard renew", "shards", "takeover", "cache guild", "cache stats", "kv get", "kv put", "kv delete", "kv list", "kv import",
		"kv watch", "events", "dead-letter list", "dead-letter show", "dead-letter retry", "dead-letter drop", "timer list", "timer show", "timer run", "timer cancel", "timers", "config show", "config check", "config diff",
		"config apply", "client-key create", "client-key list", "client-key revoke", "backup save", "backup inspect", "backup restore", "snapshot save", "snapshot inspect", "snapshot restore", "recover",
	} {
		cmd, rest, err := root.Find(strings.Fields(path))
		if err != nil || len(rest) > 0 || cmd == root {
			t.Errorf("no command %s", path)
		}
	}
	walk(root, func(c *cobra.Command) {
		if c.Short == "" || strings.HasSuffix(c.Short, ".") {
			t.Errorf("%s: %q", c.CommandPath(), c.Short)
		}
	})
}

var (
	logCode     = regexp.MustCompile(`(?:"code", |\bwhy\()"([^"]+)"`)
	problemCode = regexp.MustCompile(`(?:\badd\(|\bf\.note\(|\bCode:\s+|\bproblem\.Code = )"([a-z_]+)"(?:,\s|\n)`)
	documented  = regexp.MustCompile("(?m)^\\| `([^`]+)` \\|")
)

// TestEveryCodeIsDocumented: docs/errors.md has a row for each code that a log,
// a status or an answer of the API can carry, and none for others.
func TestEveryCodeIsDocumented(t *testing.T) {
	want := map[string]string{}
	for _, code := range errs.Codes() {
		want[code] = "the API"
	}
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		noProduct := []string{".git", "testdata", "node_modules", "tools", "test", "testkit"}
		if d.IsDir() && slices.Contains(noProduct, d.Name()) {
			return fs.SkipDir
		}
		if d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		for _, m := range logCode.FindAllSubmatch(text, -1) {
			want[string(m[1])] = path
		}
		if strings.HasPrefix(filepath.ToSlash(path), "../node/") {
			for _, m := range problemCode.FindAllSubmatch(text, -1) {
				want[string(m[1])] = path
			}
		}
		return nil
	})
	must(t, err)
	if len(want) < 40 {
		t.Fatalf("only %d codes found", len(want))
	}
	text, err := os.ReadFile(filepath.Join("..", "docs", "errors.md"))
	must(t, err)
	have := map[string]bool{}
	for _, m := range documented.FindAllSubmatch(text, -1) {
		have[string(m[1])] = true
	}
	for _, code := range slices.Sorted(maps.Keys(want)) {
		if !have[code] {
			t.Errorf("docs/errors.md lacks %s (%s)", code, want[code])
		}
	}
	for code := range have {
		if want[code] == "" {
			t.Errorf("docs/errors.md explains %s, which nothing has", code)
		}
	}
}

// TestLimitsSayWhatIsSaid: the words in the table of limits are those of a refusal.
func TestLimitsSayWhatIsSaid(t *testing.T) {
	var code strings.Builder
	for _, dir := range []string{
		"admin", "fsm", "node", "proxy", "proxy/api",
		"internal/input/kvjson", "internal/operator/errs", "internal/workerfiles/filetar",
	} {
		files, err := filepath.Glob(filepath.Join("..", dir, "*.go"))
		must(t, err)
		for _, path := range files {
			if name := filepath.Base(path); strings.HasSuffix(name, "_test.go") || name == "limits.go" {
				continue
			}
			text, err := os.ReadFile(path)
			must(t, err)
			code.Write(text)
		}
	}
	for _, l := range limits() {
		if !strings.Contains(code.String(), l[2]) {
			t.Errorf("%s: nothing says %q", l[0], l[2])
		}
	}
}
