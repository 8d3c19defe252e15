package admin

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/internal/wire"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/wait"
)

var errEnough = errors.New("enough")

// collect streams until n events and gaps came.
func collect(t *testing.T, c *api.Client, q api.EventsQuery, n int) (got []string, next uint64) {
	t.Helper()
	add := func(s string) error {
		got = append(got, s)
		if len(got) == n {
			return errEnough
		}
		return nil
	}
	ctx, cancel := context.WithTimeout(t.Context(), wait.Patience)
	defer cancel()
	next, err := c.StreamEvents(ctx, q,
		func(e api.Event) error { return add(fmt.Sprintf("%d %s %s", e.Pos, e.Type, e.Guild)) },
		func(g api.Gap) error { return add(fmt.Sprintf("gap %d-%d", g.From, g.To)) })
	if err != nil && !errors.Is(err, errEnough) {
		t.Errorf("stream: %v after %v", err, got)
	}
	return got, next
}

func TestEventsResume(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	base := serve(t, ServerOptions{Backend: f.backend()})
	c := &api.Client{BaseURL: base}
	for s := int64(3); s < 6; s++ {
		f.event(s, "MESSAGE_CREATE", `{"id":"1","channel_id":"2"}`)
	}
	all := []string{"1 GUILD_CREATE " + testGuild, "2 MESSAGE_CREATE " + testGuild, "3 MESSAGE_CREATE " + testGuild, "4 MESSAGE_CREATE " + testGuild}
	if got, _ := collect(t, c, api.EventsQuery{}, 0); !reflect.DeepEqual(got, all) {
		t.Errorf("what there is: %v", got)
	}
	got, next := collect(t, c, api.EventsQuery{From: 1, Follow: true}, 2)
	if !reflect.DeepEqual(got, all[:2]) || next != 3 {
		t.Errorf("the first two: %v, go on at %d", got, next)
	}
	if got, _ = collect(t, c, api.EventsQuery{From: next}, 0); !reflect.DeepEqual(got, all[2:]) {
		t.Errorf("the rest: %v", got)
	}
	if got, _ = collect(t, c, api.EventsQuery{Type: "GUILD_CREATE"}, 0); !reflect.DeepEqual(got, all[:1]) {
		t.Errorf("of a type: %v", got)
	}
	if got, _ = collect(t, c, api.EventsQuery{Guild: "5"}, 0); len(got) != 0 {
		t.Errorf("of a guild without events: %v", got)
	}
	raw := ask(t, "GET", base+"/v1/events?follow=0", "", "Last-Event-ID", "3")
	if !strings.Contains(raw.body, "id: 4\ndata: {") || strings.Contains(raw.body, "id: 3\ndata") || raw.header.Get("Content-Type") != "text/event-stream" {
		t.Errorf("Last-Event-ID: %+v", raw)
	}
	for _, bad := range []string{"?from=x", "?guild=x", "?bot=x"} {
		if got := ask(t, "GET", base+"/v1/events"+bad, ""); got.status/100 != 4 {
			t.Errorf("%s: %+v", bad, got)
		}
	}
}

func TestEventsFollow(t *testing.T) {
	t.Parallel()
	f, c := serveFake(t)
	done := make(chan []string, 1)
	go func() {
		got, _ := collect(t, c, api.EventsQuery{From: 2, Follow: true}, 3)
		done <- got
	}()
	for s := int64(3); s < 6; s++ {
		f.event(s, "MESSAGE_CREATE", `{"id":"1"}`)
	}
	want := []string{"2 MESSAGE_CREATE " + testGuild, "3 MESSAGE_CREATE " + testGuild, "4 MESSAGE_CREATE " + testGuild}
	if got := <-done; !reflect.DeepEqual(got, want) {
		t.Errorf("followed: %v", got)
	}
}

func TestEventsGapIsSaid(t *testing.T) {
	t.Parallel()
	f, c := serveFake(t)
	f.apply(&fsm.Configure{Bot: "default", Rev: 1, Config: []byte(`{"intents":513,"retain_bytes":1}`)})
	for s := int64(3); s < 6; s++ {
		f.event(s, "MESSAGE_CREATE", `{"id":"1","content":"`+strings.Repeat("x", 2000)+`"}`)
	}
	got, _ := collect(t, c, api.EventsQuery{From: 1}, 0)
	if len(got) == 0 || !strings.HasPrefix(got[0], "gap 1-") {
		t.Fatalf("behind the retention: %v", got)
	}
	got, next := collect(t, c, api.EventsQuery{From: 99}, 0)
	if len(got) != 1 || !strings.HasPrefix(got[0], "gap 5-98") || next != 5 {
		t.Errorf("ahead of everything: %v, go on at %d", got, next)
	}
}

// TestEventsPositionIsKnownAtOnce: a follower that breaks off before the first
// event must be able to go on from where it was.
func TestEventsPositionIsKnownAtOnce(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.addBot("quiet")
	for bot, want := range map[string]uint64{"default": 2, "quiet": 1} {
		c := &api.Client{BaseURL: serve(t, ServerOptions{Backend: f.backend()}), Bot: bot}
		if next, err := c.StreamEvents(t.Context(), api.EventsQuery{From: want}, nil, nil); err != nil || next != want {
			t.Errorf("%s: go on at %d, %v, want %d", bot, next, err, want)
		}
		got := ask(t, "GET", c.BaseURL+"/v1/events?follow=0&bot="+bot+"&from="+wire.Number(want), "").body
		if !strings.Contains(got, fmt.Sprintf("\nid: %d\n\n", want-1)) {
			t.Errorf("%s: %q", bot, got)
		}
	}
}

// TestEventsOfANodeThatLags moves a reader to a node that is behind the one it
// has read from: it must not see an event twice.
func TestEventsOfANodeThatLags(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.event(3, "MESSAGE_CREATE", `{"id":"1"}`) // 3
	f.onSync = func() {
		f.event(4, "MESSAGE_CREATE", `{"id":"2"}`)
		f.event(5, "MESSAGE_CREATE", `{"id":"3"}`)
	}
	c := &api.Client{BaseURL: serve(t, ServerOptions{Backend: f.backend()})}
	_, end := collect(t, c, api.EventsQuery{}, 0)
	if got, next := collect(t, c, api.EventsQuery{From: end}, 0); len(got) != 0 || next != end {
		t.Errorf("a reader that is not ahead: %v, go on at %d", got, next)
	}
	want := []string{fmt.Sprintf("%d MESSAGE_CREATE %s", end+1, testGuild)}
	if got, next := collect(t, c, api.EventsQuery{From: end + 1}, 0); !reflect.DeepEqual(got, want) || next != end+2 {
		t.Errorf("a reader that is ahead: %v, go on at %d; want %v", got, next, want)
	}
	f.onSync = nil
	f.setCut(true)
	if _, err := c.StreamEvents(t.Context(), api.EventsQuery{From: 99}, nil, nil); !errors.Is(err, errs.ErrNoQuorum) {
		t.Errorf("a node that can't catch up: %v", err)
	}
}
