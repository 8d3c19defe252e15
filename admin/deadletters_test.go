package admin

import (
	"fmt"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/internal/wire"
	"github.com/botnode/botnode/fsm"
)

// addDeadLetters makes dead letters of events of a type: odd of the handler odd, the others of
// both.
func addDeadLetters(t *testing.T, f *fake, n int) {
	t.Helper()
	f.apply(&fsm.Interests{Bot: "default", Rev: 1, List: []fsm.Interest{{Type: "MESSAGE_CREATE", Handlers: []string{"odd", "even"}}}})
	seq, first := int64(2), uint64(0)
	f.m.View(func(_ uint64, s *fsm.State) { first = s.Bot("default").LastPos + 1 })
	for done := 0; done < n; {
		var evs []fsm.Event
		for ; done < n && len(evs) < 200; done++ {
			evs = append(evs, fsm.Event{S: seq + int64(len(evs)) + 1, Type: "MESSAGE_CREATE", Raw: []byte(`{"id":"1"}`)})
		}
		f.apply(&fsm.Events{Bot: "default", Shard: testShard, Epoch: 1, SID: "s1", Prev: seq, At: 5, Evs: evs})
		seq += int64(len(evs))
	}
	for pos := first; pos < first+uint64(n); pos++ {
		failed := []fsm.HandlerError{{Handler: "odd", Err: "out of paper", Limit: 1}}
		if pos%2 == 0 {
			failed = append(failed, fsm.HandlerError{Handler: "even", Err: "out of ink", Limit: 1})
		}
		f.apply(&fsm.Fail{Bot: "default", Shard: testShard, Pos: pos, Runner: testNode, Failed: failed})
	}
}

// TestDeadLettersComeInPages: whoever asks for all gets a page, and each once page by
// page, of all handlers or of one.
func TestDeadLettersComeInPages(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	const n = api.MaxDeadLetterPage + 500
	addDeadLetters(t, f, n)
	base := serve(t, ServerOptions{Backend: f.backend()})
	c := &api.Client{BaseURL: base}
	all, err := c.DeadLetters(t.Context())
	if err != nil || len(all) != n {
		t.Fatalf("%d dead letters, %v", len(all), err)
	}
	for i, d := range all[1:] {
		if d.Pos != all[i].Pos+1 {
			t.Fatalf("%d after %d", d.Pos, all[i].Pos)
		}
	}
	got := ask(t, "GET", base+"/v1/dead-letters", "")
	if count := strings.Count(got.body, `"pos":`); count != api.MaxDeadLetterPage || got.header.Get("Botnode-Cursor") != fmt.Sprint(all[api.MaxDeadLetterPage].Pos) {
		t.Errorf("without a page: %d, cursor %q", count, got.header.Get("Botnode-Cursor"))
	}
	for handler, want := range map[string]int{"odd": n, "even": n / 2, "none": 0} {
		count := 0
		for from := uint64(0); ; {
			page, next, err := c.DeadLetterPage(t.Context(), handler, from)
			must(t, err)
			count += len(page)
			if from = next; next == 0 {
				break
			}
		}
		if count != want {
			t.Errorf("of handler %s: %d, want %d", handler, count, want)
		}
	}
	got = ask(t, "GET", base+"/v1/dead-letters?handler=even&limit=2", "")
	if strings.Count(got.body, `"even"`) != 2 || got.header.Get("Botnode-Cursor") == "" {
		t.Errorf("two of a handler: %s", got.body)
	}
}

// TestDeadLettersTakeTheirCursor: like the other lists, so that one loop reads them all.
func TestDeadLettersTakeTheirCursor(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	addDeadLetters(t, f, 2)
	list := serve(t, ServerOptions{Backend: f.backend()}) + "/v1/dead-letters?limit=1"
	cursor := ask(t, "GET", list, "").header.Get(wire.CursorHeader)
	got := ask(t, "GET", list+"&cursor="+cursor, "")
	if !strings.HasPrefix(got.body, `[{"pos":`+cursor+",") || got.header.Get(wire.CursorHeader) != "" {
		t.Errorf("the page at %s: %+v", cursor, got)
	}
}
