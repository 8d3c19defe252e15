package admin

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
)

// withFunctions has the fake's program know the functions unban and remind.
func withFunctions(f *fake) {
	f.t.Helper()
	f.apply(&fsm.RegisterHandlers{Node: testNode, Bots: []fsm.BotHandlers{{Bot: "default", Handlers: []fsm.Interest{
		{Type: "MESSAGE_CREATE", Handlers: []string{"odd", "even"}}, {Type: fsm.EventTimer, Handlers: []string{"remind", "unban"}},
	}}}})
}

func setTimer(f *fake, number uint64, function, key string, at int64, body string) {
	f.t.Helper()
	f.apply(&fsm.KVWrite{Bot: "default", ID: number, Change: fsm.KVChange{Key: fsm.TimerKey(function, key), Expires: at, Value: []byte(body)}})
}

// eachTimer returns all timers of a function, page by page.
func eachTimer(t *testing.T, c *api.Client, function string, limit, total int) (all []api.Timer) {
	t.Helper()
	for cursor := ""; ; {
		p, err := c.Timers(t.Context(), function, cursor, limit)
		if err != nil || p.Total != total {
			t.Fatalf("%d timers in all, want %d; %v", p.Total, total, err)
		}
		if len(p.Timers) == 0 || len(p.Timers) > api.MaxTimerPage || limit > 0 && len(p.Timers) > limit {
			t.Fatalf("a page of %d timers", len(p.Timers))
		}
		if all = append(all, p.Timers...); p.Next == "" {
			return all
		}
		cursor = p.Next
	}
}

// TestTimersComeInPages: each once, in the order of their time, whatever their keys are.
func TestTimersComeInPages(t *testing.T) {
	f := newFake(t)
	withFunctions(f)
	const n = api.MaxTimerPage + 10
	for i := range n {
		setTimer(f, uint64(i+1), []string{"unban", "remind"}[i%2], fmt.Sprintf("%d /%%\n", i), int64(1+(i*7919)%n/3), `{"value":1}`)
	}
	c := &api.Client{BaseURL: serve(t, ServerOptions{Backend: f.backend()})}
	for function, tt := range map[string]struct{ limit, count int }{"": {0, n}, "unban": {99, n / 2}} {
		all := eachTimer(t, c, function, tt.limit, tt.count)
		keys := make(map[string]bool)
		for _, tm := range all {
			keys[tm.Key] = true
		}
		if len(all) != tt.count || len(keys) != tt.count || !slices.IsSortedFunc(all, func(x, y api.Timer) int { return int(x.DueMS - y.DueMS) }) {
			t.Errorf("of %q: %d timers, %d keys, want %d in order", function, len(all), len(keys), tt.count)
		}
	}
}

// TestListsOfTimersAreBounded: large values make small pages.
func TestListsOfTimersAreBounded(t *testing.T) {
	f := newFake(t)
	const n = 40
	value := fmt.Sprintf(`{"value":"%s"}`, bytes.Repeat([]byte("x"), fsm.MaxValue-12))
	for i := range n {
		setTimer(f, uint64(i+1), "unban", fmt.Sprint(i), 5, value)
	}
	c := &api.Client{BaseURL: serve(t, ServerOptions{Backend: f.backend()})}
	p, err := c.Timers(t.Context(), "", "", 0)
	if most := api.MaxKVPageBytes/fsm.MaxValue + 1; err != nil || len(p.Timers) > most {
		t.Errorf("a page of %d, want at most %d; %v", len(p.Timers), most, err)
	}
	if all := eachTimer(t, c, "", 0, n); len(all) != n {
		t.Errorf("%d timers", len(all))
	}
}

// TestTimersByTheirKey: a client's calls name the timer that they spell. What its function is
// given is shown even if it was written by hand.
func TestTimersByTheirKey(t *testing.T) {
	f := newFake(t)
	withFunctions(f)
	c := &api.Client{BaseURL: serve(t, ServerOptions{Backend: f.backend()})}
	ctx := t.Context()
	for i, tt := range []struct{ key, body, value string }{
		{"7", `{"guild_id":"5","channel_id":"6","value":{"a":[1]}}`, `{"a":[1]}`}, {"a/b", `{"value":null}`, `null`}, {"..", `{"x":1}`, `{"x":1}`}, {"é %2F?", "no\xffJSON", "\"no\ufffdJSON\""}, {"run", ``, `""`},
	} {
		for j, act := range []func() error{func() error { return c.CancelTimer(ctx, "unban", tt.key) }, func() error { return c.RunTimer(ctx, "unban", tt.key) }} {
			setTimer(f, uint64(2*i+j+1), "unban", tt.key, 4e12, tt.body)
			got, err := c.Timer(ctx, "unban", tt.key)
			if err != nil || got.Key != tt.key || got.DueMS != 4e12 || string(got.Value) != tt.value || (got.Guild+got.Channel == "56") != (i == 0) {
				t.Errorf("%q: %+v with %s, %v", tt.key, got, got.Value, err)
			}
			if err := act(); err != nil {
				t.Errorf("%q: %v", tt.key, err)
			}
			if _, err := c.Timer(ctx, "unban", tt.key); !errors.Is(err, errs.ErrNotFound) {
				t.Errorf("%q still waits: %v", tt.key, err)
			}
		}
	}
	// Those that ran have an entry of the journal, the cancelled ones don't.
	ran := 0
	f.m.View(func(_ uint64, s *fsm.State) {
		for e := range s.Bot("default").PendingEntries() {
			if e.Type == fsm.EventTimer {
				ran++
			}
		}
	})
	if ran != 5 {
		t.Errorf("%d timers ran, want 5", ran)
	}
}
