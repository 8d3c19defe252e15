//go:build workers && linux

package workers

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/diagnostics/errpattern"
	"github.com/botnode/botnode/internal/testkit/wait"
)

const (
	smallHeap = "NODE_OPTIONS=--max-old-space-size=96"
	crashed   = "The worker crashed"
)

// backgroundErrors has the groups of each bot's errors after its start: the count, the kind, the title, and the text.
var backgroundErrors = map[string][]string{
	"background.js": {
		"1 caught Discord refused POST /channels/{id}/messages: 404 with code 10003: " +
			"DiscordAPIError[10003]: Unknown Channel",
		"1 caught Error: Error: at load time, with [hidden]",
		"1 caught RangeError: RangeError: logged and passed on",
		"50 caught TypeError: TypeError: in an interval",
	},
	"background.py": {
		"1 caught OSError: OSError: at load time, with [hidden]",
		"1 died A task has died: TypeError: dropped",
		"1 died A task has died: TypeError: kept",
		"1 died A thread has died: ZeroDivisionError: division by zero",
		"1 died The tasks.loop handled has died: TypeError: logged by the handler",
		"1 died The tasks.loop plain has died: " +
			"discord.errors.NotFound: 404 Not Found (error code: 10003): Unknown Channel",
		"50 caught TypeError: TypeError: in an interval",
	},
}

func startBackgroundBot(t *testing.T, command []string) (c *cluster, file string) {
	t.Helper()
	file = strings.Replace(command[1], "bot", "background", 1)
	c = newCluster(newSite(t, 1), setup{command: []string{command[0], file}, oneHost: true, env: []string{smallHeap}})
	c.serving()
	return c, file
}

func (c *cluster) order(text string) {
	c.T.Helper()
	_, err := c.say(sim.Say{Content: text})
	c.Must(err)
}

// awaitGroup waits for a group of errors that fits, and returns it.
func (c *cluster) awaitGroup(what string, fits func(api.ErrorGroup) bool) (found api.ErrorGroup) {
	c.T.Helper()
	wait.For(c.T, "the list has "+what, func() error {
		groups, err := c.Client(c.living()).Errors(c.T.Context(), "")
		if i := slices.IndexFunc(groups, fits); i >= 0 {
			found = groups[i]
			return nil
		}
		return cmp.Or(err, fmt.Errorf("%+v", groups))
	})
	return found
}

// awaitCrash waits for a crash whose title and text together are want.
func (c *cluster) awaitCrash(want string) api.ErrorGroup {
	c.T.Helper()
	return c.awaitGroup(want, func(g api.ErrorGroup) bool {
		return strings.TrimSuffix(g.Latest.Message+": "+g.Latest.Error, ": ") == want
	})
}

func TestErrorsOutsideOfListenersAreListed(t *testing.T) {
	t.Parallel()
	inEachLibrary(t, func(t *testing.T, command []string) {
		t.Parallel()
		c, file := startBackgroundBot(t, command)
		wait.For(t, "each error is counted once", func() error {
			groups, err := c.Client("joe").Errors(t.Context(), "")
			var got []string
			for _, g := range groups {
				got = append(got, fmt.Sprintf("%d %s %s: %s", g.Count, g.Kind, g.Latest.Message, g.Latest.Error))
				if g.Latest.Pos != 0 || g.Latest.Handler != "" || g.Users != 0 {
					t.Errorf("an event is blamed: %+v", g)
				}
			}
			slices.Sort(got)
			return cmp.Or(err, wait.That(slices.Equal(got, backgroundErrors[file]), "%s", strings.Join(got, "\n")))
		})
		c.Must(c.says(file+":", "errors"))
	})
}

func TestACrashIsNotBlamedOnASurvivedError(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it waits for three restarts")
	}
	inEachLibrary(t, func(t *testing.T, command []string) {
		t.Parallel()
		c, _ := startBackgroundBot(t, command)
		c.order("!repeat")
		before, err := c.status("joe")
		c.Must(err)
		const repeats = 300
		c.awaitGroup("the repeats", func(g api.ErrorGroup) bool { return g.Count > 50+repeats })
		after, err := c.status("joe")
		c.Must(err)
		entries := after.AppliedIndex - before.AppliedIndex
		t.Logf("FIGURE %d errors have added %d entries to the log", repeats, entries)
		if entries > repeats/5 {
			t.Error("the errors flood the log")
		}
		c.order("!exit")
		if g := c.awaitCrash(crashed + " (exit status 1)"); g.Place != "" {
			t.Errorf("the crash is at %s", g.Place)
		}

		c.serving()
		c.Must(syscall.Kill(c.active().pid, syscall.SIGKILL))
		c.awaitCrash(crashed + " (signal: killed)")

		c.serving()
		c.order("!fatal")
		c.awaitCrash(crashed + " (exit status 1): SyntaxError: the last words")
		if list := c.OK("joe", "errors"); strings.Count(list, "the last words") != 1 {
			t.Errorf("the error that has ended the process isn't listed once:\n%s", list)
		}
	})
}

func TestACrashForLackOfMemoryIsCalledSo(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it fills several heaps")
	}
	memoryError := errpattern.NameLackOfMemory("exit status 1: MemoryError")
	for name, x := range map[string]struct {
		library library
		command []string
		why     string
	}{
		"node":    {discordJS, []string{"node", "background.js"}, errpattern.HeapFull},
		"npm":     {discordJS, []string{"npm", "start", "--offline", "--no-update-notifier"}, errpattern.HeapFull},
		"shard":   {discordJS, []string{"node", "manager.js", "background.js"}, errpattern.HeapFull},
		"python3": {discordPy, []string{discordPy.runtime, "background.py"}, memoryError},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x.library.command(t)
			s := newSite(t, 1)
			s.File("package.json", `{"scripts": {"start": "node background.js"}}`)
			c := newCluster(s, setup{command: x.command, oneHost: true, env: []string{smallHeap}})
			c.serving()
			c.awaitGroup("an earlier error", func(g api.ErrorGroup) bool { return g.Count >= 50 })
			c.order("!leak")
			c.awaitCrash(crashed + " (out of memory)" + strings.TrimPrefix(x.why, errpattern.OutOfMemory))
			wait.For(t, "the status has the cure", func() error { return c.says(x.why, "worker", "status") })
		})
	}
}
