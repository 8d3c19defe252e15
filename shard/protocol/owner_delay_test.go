package protocol

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

const ms = time.Millisecond

// audience has a handler for messages, and nothing else.
func audience() (a fsm.Audience) {
	m := fsm.NewMachine()
	for i, cmd := range []fsm.Command{
		&fsm.Init{ClusterID: "c"}, &fsm.Rules{N: fsm.KnownRules}, &fsm.Configure{Bot: "b", Config: []byte("{}")},
		&fsm.Interests{Bot: "b", List: []fsm.Interest{{Type: discord.EventMessageCreate, Handlers: []string{"h"}}}},
	} {
		var generation uint64
		m.View(func(_ uint64, s *fsm.State) { generation = s.Generation })
		m.Apply(uint64(i+1), fsm.EncodeBatch([][]byte{fsm.Encode(generation, cmd)}))
	}
	m.View(func(_ uint64, s *fsm.State) { a = s.Audience(s.Bot("b"), &fsm.Shard{}) })
	return a
}

// hear reads an event. The wall clock is the bench's.
func (b *ownerBench) hear(s int64, kind, raw string) string {
	e := fsm.Event{S: s, Type: kind, Raw: []byte(raw)}
	return b.step(EventRead{Conn: b.conn(), At: b.now.Milliseconds(), Event: e})
}

// busyBench has had a message 10 ms ago, at a multiple of its delay.
func busyBench(t *testing.T) *ownerBench {
	b := newOwnerBench(t)
	b.view.Delay, b.view.Audience = 40*ms, audience()
	b.o.Shard.Layout = 2
	b.live()
	b.want(b.hear(11, discord.EventMessageCreate, ""), "Events(10..11)")
	b.want(b.answer(fsm.Result{C: 11}), "")
	b.now += 10 * ms
	return b
}

func TestOwnerLetsEventsWait(t *testing.T) {
	for name, tt := range map[string]struct {
		kind, raw string
		before    func(*ownerBench)
		wait      time.Duration
	}{
		"a message":          {kind: discord.EventMessageCreate, wait: 30 * ms},
		"an interaction":     {kind: discord.EventInteractionCreate},
		"members asked for":  {kind: discord.EventGuildMembersChunk},
		"the end of replay":  {kind: discord.EventResumed},
		"typing":             {kind: discord.EventTypingStart, wait: time.Second},
		"an unwanted edit":   {kind: discord.EventMessageUpdate, wait: time.Second},
		"an unwanted role":   {kind: discord.EventGuildRoleUpdate, wait: 30 * ms},
		"an unwanted member": {kind: discord.EventGuildMemberUpdate, wait: 30 * ms},
		"a large event":      {kind: discord.EventTypingStart, raw: string(make([]byte, flushBytes))},
		"after a quiet moment": {
			kind: discord.EventMessageCreate, before: func(b *ownerBench) { b.now += quietAfter },
		},
		"without a delay": {
			kind: discord.EventTypingStart, before: func(b *ownerBench) { b.apply(func(v *View) { v.Delay = 0 }) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := busyBench(t)
			if tt.before != nil {
				tt.before(b)
			}
			got := b.hear(12, tt.kind, tt.raw)
			if tt.wait > 0 {
				if at, _ := b.o.Deadline(b.now); got != "" || at-b.now != tt.wait {
					t.Fatalf("%q, and the next tick in %v; want nothing for %v", got, at-b.now, tt.wait)
				}
				b.now += tt.wait
				got = b.step(Tick{})
			}
			b.want(got, "Events(11..12)")
			if shared := b.last().Shared; shared != (tt.wait > 0) {
				t.Errorf("shared is %t", shared)
			}
		})
	}
}

func TestOwnerGivesAnInteractionItsOwnAge(t *testing.T) {
	b := busyBench(t)
	b.want(b.hear(12, discord.EventTypingStart, ""), "")
	b.now += 900 * ms
	b.want(b.hear(13, discord.EventInteractionCreate, ""), "Events(11..13)")
	if at := b.last().Cmd.(*fsm.Events).At; at != b.now.Milliseconds() {
		t.Errorf("it seems %d ms old", b.now.Milliseconds()-at)
	}
}

func TestOwnerConfirmsNothingThatWaits(t *testing.T) {
	b := busyBench(t)
	b.apply(func(v *View) { v.C = 11 })
	b.want(b.hear(12, discord.EventTypingStart, ""), "")
	if seq, _ := b.o.HeartbeatSeq(b.conn()); seq != 11 {
		t.Errorf("a heartbeat carries %d", seq)
	}
}

// Discord may refuse the RESUME that follows.
func TestOwnerProposesWhatWaitsWhenItsConnectionEnds(t *testing.T) {
	for _, end := range []Input{
		Closed{Conn: 1}, ReconnectAsked{Conn: 1}, Invalidated{Conn: 1, Resumable: true}, Invalidated{Conn: 1},
	} {
		b := busyBench(t)
		b.want(b.hear(12, discord.EventMessageCreate, ""), "")
		if got := b.step(end); !strings.HasPrefix(got, "Events(11..12)") {
			t.Errorf("%#v: %s", end, got)
		}
	}
}

func TestOwnerFlushes(t *testing.T) {
	b := busyBench(t)
	b.want(b.hear(12, discord.EventInteractionCreate, ""), "Events(11..12)")
	b.want(b.hear(13, discord.EventTypingStart, ""), "")
	b.want(b.step(Flush{}), "")
	b.want(b.answer(fsm.Result{C: 12}), "Events(12..13)")
}

func TestOwnerLeavesPresencesOut(t *testing.T) {
	const same, renamed = `{"user":{"id":"1"},"status":"idle"}`, `{"user":{"id":"1","username":"new"}}`
	for name, tt := range map[string]struct {
		raw  string
		view func(*View)
		kept bool
	}{
		"unwanted":            {raw: same},
		"of a changed user":   {raw: renamed, kept: true},
		"wanted":              {raw: same, kept: true, view: func(v *View) { v.Audience = fsm.Audience{} }},
		"may be a repeat yet": {raw: same, kept: true, view: func(v *View) { v.Owes = 1 }},
	} {
		t.Run(name, func(t *testing.T) {
			b := busyBench(t)
			b.apply(tt.view)
			b.hear(12, discord.EventPresenceUpdate, tt.raw)
			b.step(Flush{})
			e := b.last().Cmd.(*fsm.Events).Evs[0]
			if e.S != 12 || bytes.Equal(e.Raw, []byte(tt.raw)) != tt.kept {
				t.Errorf("%d %s", e.S, e.Raw)
			}
		})
	}
}
