package author

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// streamed returns the messages of a stream that the user sees now. It fails if one has jumped back to its start.
func (c *cluster) streamed(private bool) (contents []string) {
	c.t.Helper()
	now := map[sim.ID]string{}
	for _, s := range c.sim.Ledger().ShownFrom(0) {
		content := gjson.GetBytes(s.Data, "content").Str
		if !strings.Contains(content, "@everyone") {
			continue
		}
		if len(content) < len(now[s.Message])-100 && !strings.HasSuffix(content, "end") {
			c.t.Fatalf("a message went from %d to %d characters", len(now[s.Message]), len(content))
		}
		if s.Pinged != "" || (gjson.GetBytes(s.Data, "flags").Int()&64 != 0) != private {
			c.t.Fatalf("it pings %q, or the wrong people see it: %s", s.Pinged, s.Data)
		}
		now[s.Message] = content
	}
	for _, id := range slices.Sorted(maps.Keys(now)) {
		deletes := func(r sim.Request) bool {
			return r.Method == http.MethodDelete && r.Status/100 == 2 && strings.HasSuffix(r.Path, fmt.Sprint(id))
		}
		if !slices.ContainsFunc(c.sim.Ledger().Requests(), deletes) {
			contents = append(contents, now[id])
		}
	}
	return contents
}

// A node dies in the third message of a stream. The next call writes another text, and then the handler fails once.
func TestStreamThroughATakeOver(t *testing.T) {
	line := func(call int64) string { return fmt.Sprintf("@everyone %089d\n", call) }
	for name, tt := range map[string]struct {
		before  func(*botnode.Interaction) error // nil for a message
		lines   int
		private bool
	}{
		"message, shorter": {nil, 25, false},
		"message, longer":  {nil, 90, false},
		"command, shorter": {func(*botnode.Interaction) error { return nil }, 5, false},
		"private, longer":  {func(i *botnode.Interaction) error { return i.Defer(true) }, 90, true},
		"after a reply":    {func(i *botnode.Interaction) error { return i.Reply("searching") }, 25, false},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			var calls, ends atomic.Int64
			stream := func(c botnode.HandlerContext) error {
				_, err := botnode.Stream(c, "text", func(ctx context.Context, _ string, w io.Writer) (err error) {
					call := calls.Add(1)
					for n := 0; err == nil && (call == 1 || n < tt.lines); n++ {
						_, err = io.WriteString(w, line(call))
						err = errors.Join(err, pause.For(ctx, 200*time.Millisecond))
					}
					_, failed := io.WriteString(w, "end")
					return errors.Join(err, failed)
				})
				if err == nil && ends.Add(1) == 1 {
					return errors.New("once more")
				}
				return err
			}
			c := start(t, func() *botnode.Bot {
				b := askedBy(func(c *botnode.Context) error { return stream(c) })()
				botnode.Slash(b, "ask", "Ask", func(i *botnode.Interaction, _ struct{}) error {
					return errors.Join(tt.before(i), stream(i))
				})
				return b
			}, setup{nodes: 3, limits: true, discord: sim.Options{KeepShown: true}})
			if tt.before == nil {
				c.ask()
			} else {
				c.interact(sim.Interact{Name: "ask"})
			}
			wait.Until(t, "the third message grows", func() bool {
				shown := c.streamed(tt.private)
				return len(shown) == 3 && len(shown[2]) > 1000
			})
			limited := func(r sim.Request) bool { return r.Status == http.StatusTooManyRequests }
			if slices.ContainsFunc(c.sim.Ledger().Requests(), limited) {
				t.Error("the edits are too fast for Discord")
			}
			c.Kill(c.firstOwner())
			c.settle()
			got := strings.Join(c.streamed(tt.private), "\n")
			if got != strings.Repeat(line(2), tt.lines)+"end" || ends.Load() != 2 {
				t.Errorf("after %d complete runs the user sees %q", ends.Load(), got)
			}
			if warned := c.warnings("request_differs").All(); len(warned) > 0 {
				t.Error(warned)
			}
		})
	}
}
