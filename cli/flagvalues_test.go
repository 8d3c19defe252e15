package cli

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/start"
)

func TestUnitsAndPathsInEverySource(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	must(t, os.WriteFile(filepath.Join(home, "token"), []byte("at-home"), 0o600))
	const bot = "bots: {default: {token_file: ~/token, retain_bytes: 2 MiB, failback_after: 0.5d}}\n"
	for source, c := range map[string]struct {
		file string
		vars map[string]string
		args []string
	}{
		"flags": {args: []string{"--max-backlog", "1GiB", "--backup-every", "1d", "--backup-dir=~/bk"}},
		"environment": {vars: map[string]string{
			"BOTNODE_MAX_BACKLOG": "1Gi", "BOTNODE_BACKUP_EVERY": "1d", "BOTNODE_BACKUP_DIR": "~/bk",
		}},
		"file": {file: "max_backlog: 1024 MiB\nbackup_every: 1d\nbackup_dir: ~/bk\n"},
	} {
		must(t, os.WriteFile(filepath.Join(home, "bot.yaml"), []byte(c.file+bot), 0o600))
		got, err := configOf(t, Options{}, c.vars, append(c.args, "--config=~/bot.yaml")...)
		if err != nil {
			t.Fatalf("%s: %v", source, err)
		}
		if o := got.Node; o.MaxBacklog != 1<<30 || o.Backup.Every != 24*time.Hour ||
			o.Backup.Dir != filepath.Join(home, "bk") {
			t.Errorf("%s: %d bytes, %+v", source, o.MaxBacklog, o.Backup)
		}
		if b := got.Node.Bots[0]; b.Token != "at-home" || b.Seed.RetainBytes != 2<<20 ||
			b.Seed.FailbackAfterMS != 12*3600_000 {
			t.Errorf("%s: %+v", source, b)
		}
	}
	if token, err := input.Environ(env(map[string]string{
		"BOTNODE_ADMIN_TOKEN_FILE": "~/token",
	})).AdminToken(); token != "at-home" {
		t.Errorf("the admin token: %q, %v", token, err)
	}
}

func TestEveryFlagTakesDaysOrAHome(t *testing.T) {
	t.Setenv("HOME", "/home/joe")
	seen := 0
	walk(newApp(Options{}).root, func(c *cobra.Command) {
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			placeholder, _ := pflag.UnquoteUsage(f)
			given, want := "~/x", "/home/joe/x"
			switch {
			case strings.EqualFold(placeholder, "duration") && f.Name != "failback-after": // a bot's key reads that one
				given, want = "7d", "168h0m0s"
			case placeholder != "FILE" && placeholder != "DIR" && !strings.HasSuffix(f.Name, "file") &&
				!strings.HasSuffix(f.Name, "dir"):
				return
			}
			seen++
			if err := f.Value.Set(given); err != nil || f.Value.String() != want {
				t.Errorf("%s --%s %s: %s, %v", c.CommandPath(), f.Name, given, f.Value, err)
			}
		})
	})
	if seen < 20 {
		t.Errorf("only %d flags", seen)
	}
}

// logOf returns what a configuration has the node log at its start.
func logOf(c *start.Config) (lines []string) {
	core, logs := observer.New(zap.WarnLevel)
	c.LogNotes(zap.New(core))
	for _, e := range logs.All() {
		lines = append(lines, e.Message)
	}
	return lines
}

// TestFolderCalledTildeStays: a node that has its state there must not start empty.
func TestFolderCalledTildeStays(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.MkdirAll("~/data", 0o700))
	c, err := configOf(t, Options{}, map[string]string{"BOTNODE_TOKEN": "t", "BOTNODE_DATA_DIR": "~/data"})
	must(t, err)
	if want, _ := filepath.Abs("~/data"); c.Node.DataDir != want || len(c.Notes) != 1 {
		t.Errorf("%s, notes %q", c.Node.DataDir, c.Notes)
	}
}

func TestUnknownVariables(t *testing.T) {
	o := Options{Environ: func() []string {
		return []string{
			"BOTNODE_BACKUPDIR=/bk", "BOTNODE_GREETING=canary", "BOTNODE_TOKEN_MUSIC=canary", "botnode_id=joe",
			"BOTNODE_HTTPCA=x",
			"BOTNODE_TOKEN_DEFAULT=t", "BOTNODE_HTTP=x", "BOTNODE_ADMIN_TOKEN=x", "BOTNODE_EMPTY=", "HOME=/",
			"BOTNODE_SERVICE_HOST=10.0.0.1", "BOTNODE_SERVICE_PORT=7101", "BOTNODE_SERVICE_PORT_CLUSTER=7101",
			"BOTNODE_PORT=tcp://10.0.0.1:7101", "BOTNODE_PORT_7101_UDP_ADDR=10.0.0.1",
			"BOTNODE_METRICS_PORT=tcp://10.0.0.2:9101",
		}
	}}
	c, err := configOf(t, o, map[string]string{"BOTNODE_TOKEN": "t"})
	must(t, err)
	const ignored = " is not a botnode setting and is ignored"
	want := []string{
		"BOTNODE_BACKUPDIR" + ignored + ": did you mean BOTNODE_BACKUP_DIR?", "BOTNODE_GREETING" + ignored,
		"BOTNODE_HTTPCA" + ignored + ": did you mean BOTNODE_HTTP_CA?", "BOTNODE_TOKEN_MUSIC" + ignored,
		"botnode_id" + ignored + ": did you mean BOTNODE_ID?",
	}
	if got := logOf(c); !slices.Equal(got, want) {
		t.Errorf("the log has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	var errs output
	o.Stderr, o.LookupEnv = &errs, env(nil)
	a := newApp(o)
	if _, err := a.FindTarget(a.root, nil); err != nil || errs.String() != "note: "+want[2]+"\n" {
		t.Errorf("a command says %q, %v", errs.String(), err)
	}
}
