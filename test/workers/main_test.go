//go:build workers && linux

package workers

import (
	"flag"
	"os"
	"os/exec"
	"testing"

	"github.com/botnode/botnode/internal/testkit/testcluster"
)

var times = flag.Int("times", 1, "how often each stop is made; above 1, the run is for figures")

// isForFigures reports whether the run measures. Then the nodes are on a real disk, and busy bots take turns.
func isForFigures() bool { return *times > 1 }

func skipMeasurementIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("long form: it measures for `make bench`")
	}
}

func TestMain(m *testing.M) { os.Exit(testcluster.Main(m, cachingGoBot)) }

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
		t.Skipf("it needs %s (Node.js and test/workers/run, or python3-discord): %v", l.name, err)
	}
	return []string{l.runtime, l.file}
}

// skipIfShort leaves the library that a command runs to the long form, if it is this one.
func (l library) skipIfShort(t *testing.T, command []string) {
	t.Helper()
	if testing.Short() && command[0] == l.runtime {
		t.Skip("long form: the short one has only the other library")
	}
}

// inEachLibrary runs a test for both libraries.
func inEachLibrary(t *testing.T, test func(t *testing.T, command []string)) {
	for _, l := range []library{discordJS, discordPy} {
		t.Run(l.name, func(t *testing.T) { test(t, l.command(t)) })
	}
}
