//go:build workers && linux

package workers

import (
	"context"
	"flag"
	"os"
	"os/exec"
	"sync"
	"testing"

	"github.com/botnode/botnode/internal/testkit/testproc"
)

var times = flag.Int("times", 1, "how often each stop is made; above 1, bounds of time are asserted too")

// long reports whether this is the long form, which has the machine to itself.
func long() bool { return *times > 1 }

// botnode builds the stock binary at its first use.
var botnode func() (string, error)

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(testproc.Main(m, "botnode-workers", func(dir string) {
		botnode = sync.OnceValues(func() (string, error) {
			return testproc.Build(context.Background(), "../..", "./cmd/botnode", dir)
		})
	}))
}

// library is a Discord library and its bot in testdata.
type library struct {
	name, runtime, file string
	probe               []string // arguments with which the runtime succeeds if it has the library
}

var (
	discordJS = library{"discordjs", "node", "bot.js", []string{"-e", "require.resolve('discord.js')"}}
	discordPy = library{"discordpy", "/usr/bin/python3", "bot.py", []string{"-c", "import discord.app_commands"}}
)

// command returns what runs the bot, and skips the test if the library isn't there.
func (l library) command(t *testing.T) []string {
	t.Helper()
	if err := exec.CommandContext(t.Context(), l.runtime, l.probe...).Run(); err != nil {
		t.Skipf("no %s here: %v", l.name, err)
	}
	return []string{l.runtime, l.file}
}

// inEachLibrary runs a test for both libraries.
func inEachLibrary(t *testing.T, test func(t *testing.T, command []string)) {
	for _, l := range []library{discordJS, discordPy} {
		t.Run(l.name, func(t *testing.T) { test(t, l.command(t)) })
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
