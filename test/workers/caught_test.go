//go:build workers && linux

package workers

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestCaughtErrorsCount: the owner of a bot that catches its errors finds them, with their stacks, in `botnode errors`,
// in `botnode why`, and in the counts of the bot's commands.
func TestCaughtErrorsCount(t *testing.T) {
	t.Parallel()
	inEachLibrary(t, func(t *testing.T, command []string) {
		t.Parallel()
		file := strings.Replace(command[1], "bot", "apologetic", 1)
		c := newCluster(newSite(t, 1), setup{command: []string{command[0], file}, oneHost: true})
		c.serving()
		for _, name := range []string{"ping", "broken", "broken", "fatal"} {
			_, err := c.Sim.Interact(sim.Interact{Channel: c.channels[0], Name: name})
			c.Must(err)
		}
		wait.For(t, "the commands are counted", func() error { return c.counts("broken 2 2", "fatal 1 1", "ping 1 0") })
		// The error of /fatal is printed, thrown on, and printed again.
		groups := c.awaitErrors("broken caught 2", "fatal failed 1")

		caught := groups[0]
		c.Must(c.says("caught: TypeError: caught on purpose", "errors"))
		c.Must(c.says(file, "errors", caught.ID))
		if !strings.HasPrefix(caught.Place, file+":") || !strings.Contains(caught.Latest.Stack, "broken") {
			t.Errorf("the error is at %s, with the stack:\n%s", caught.Place, caught.Latest.Stack)
		}
		pos := fmt.Sprint(caught.Latest.Pos)
		wait.For(t, "the story has the error", func() error {
			return c.says("the worker caught an error: TypeError: caught on purpose", "why", pos)
		})
		if c.says("succeeded", "why", pos) == nil {
			t.Error("`botnode why` says that the run has succeeded")
		}
		c.noDeadLetters()
	})
}

// counts returns nil if each node has these counts of the bot's commands: the name, the runs, and the errors.
func (c *cluster) counts(want ...string) error {
	for _, id := range nodes {
		series, err := c.Client(id).Series(c.T.Context(), "hour", "")
		var got []string
		for _, h := range series.Handlers {
			got = append(got, fmt.Sprintf("%s %d %d", h.Name, h.Count, h.Failed))
		}
		slices.Sort(got)
		if err := cmp.Or(err, wait.That(slices.Equal(got, want), "%s has %q", id, got)); err != nil {
			return err
		}
	}
	return nil
}

// awaitErrors waits until the list has just these groups of errors: the command, the kind, and the count.
func (c *cluster) awaitErrors(want ...string) (groups []api.ErrorGroup) {
	c.T.Helper()
	wait.For(c.T, "the errors are listed", func() (err error) {
		groups, err = c.Client(c.living()).Errors(c.T.Context(), "")
		slices.SortFunc(groups, func(a, b api.ErrorGroup) int { return cmp.Compare(a.Latest.Handler, b.Latest.Handler) })
		var got []string
		for _, g := range groups {
			got = append(got, fmt.Sprintf("%s %s %d", g.Latest.Handler, g.Kind, g.Count))
		}
		return cmp.Or(err, wait.That(slices.Equal(got, want), "%q", got))
	})
	return groups
}
