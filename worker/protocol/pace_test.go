package protocol

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

const ms = time.Millisecond

// beginnings returns when the events have begun, counted from the first, without the add-on's own time.
func (r *rig) beginnings() (all []Time) {
	for _, at := range r.began {
		all = append(all, (at - r.began[0]).Truncate(10*ms))
	}
	return all
}

func TestBacklogIsPaced(t *testing.T) {
	for name, tc := range map[string]struct {
		pace     bool
		apart    time.Duration
		work     time.Duration
		replayed bool // the node was away, and reads them in one burst
		want     []Time
	}{
		"one after the other":      {true, time.Second, 200 * ms, false, []Time{0, 200 * ms, 400 * ms}},
		"also in Discord's replay": {true, time.Second, 200 * ms, true, []Time{0, 200 * ms, 400 * ms}},
		"at first the whole time, then half": {
			true, time.Second, time.Minute, false, []Time{0, 1000 * ms, 2000 * ms, 2500 * ms, 3000 * ms},
		},
		"a second at most":         {true, time.Minute, time.Minute, false, []Time{0, 1000 * ms, 2000 * ms}},
		"ignored events":           {true, time.Second, 0, false, []Time{0, 0, 0}},
		"those that came together": {true, 5 * ms, time.Minute, false, []Time{0, 0, 0}},
		"switched off":             {false, time.Second, 200 * ms, false, []Time{0, 0, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newOutage(link.Settings{Pace: tc.pace, StartTimeoutMS: time.Hour.Milliseconds()})
			first := r.now
			for range tc.want {
				if !tc.replayed {
					r.say()
				}
				r.run(tc.apart)
			}
			p := r.login(link.Message{}, tc.work)
			for i := range tc.want {
				if tc.replayed {
					r.commit(discord.EventMessageCreate, first+Time(i)*tc.apart)
				}
			}
			p.pass(5 * time.Second)
			if got := r.beginnings(); !slices.Equal(got, tc.want) {
				t.Errorf("the events begin at %v, want %v", got, tc.want)
			}
		})
	}
}

// A reaction has no time of its own. If it counted as new, each one in a replay would wait for a second.
func TestReactionInAReplayKeepsItsPlace(t *testing.T) {
	r := newOutage(link.Settings{Pace: true})
	sent := r.now
	r.run(10 * time.Second)
	p := r.login(link.Message{}, time.Minute)
	r.commit(discord.EventMessageCreate, sent)
	r.commit(discord.EventMessageReactionAdd, sent+50*ms)
	r.commit(discord.EventMessageCreate, sent+100*ms)
	p.pass(2 * time.Second)
	if got, want := r.beginnings(), []Time{0, 0, 100 * ms}; !slices.Equal(got, want) {
		t.Errorf("the events begin at %v, want %v", got, want)
	}
}

func TestEventsInTimeAreNotPaced(t *testing.T) {
	r := newOutage(link.Settings{Pace: true})
	p := r.login(link.Message{}, time.Minute)
	p.pass(time.Second)
	r.commit(discord.EventMessageCreate, r.now-150*ms) // they are of one batch
	r.commit(discord.EventMessageCreate, r.now-50*ms)
	p.pass(time.Second)
	if got := r.beginnings(); !slices.Equal(got, []Time{0, 0}) || len(p.paced) > 0 {
		t.Errorf("the events begin at %v, and %d are paced", got, len(p.paced))
	}
}

// In the worst case some command is always at work, and users go on as before. At twice their speed, a catch-up that
// has used its slack lasts as long as the outage, plus twice the slack.
func TestBacklogIsCaughtUpWith(t *testing.T) {
	for name, tc := range map[string]struct {
		outage, every, work time.Duration
		shards              int // whose events Discord replays one shard after the other; 0 if the node wasn't away
		within              time.Duration
	}{
		"a short outage":           {5 * time.Second, 50 * ms, time.Second, 0, 5*time.Second + 2*paceSlack},
		"many events":              {5 * time.Second, 5 * ms, 100 * ms, 0, 5*time.Second + 2*paceSlack},
		"replays of three shards":  {6 * time.Second, 50 * ms, time.Second, 3, 12*time.Second + 2*paceSlack},
		"ten minutes":              {10 * time.Minute, 250 * ms, 2 * time.Second, 0, 5 * time.Minute},
		"an hour of a slower chat": {time.Hour, 2 * time.Second, 2 * time.Second, 0, 9 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			r := newOutage(link.Settings{Pace: true, StartTimeoutMS: 2 * time.Hour.Milliseconds()})
			first, missed := r.now, int(tc.outage/tc.every)
			for range missed {
				if tc.shards == 0 {
					r.say()
				}
				r.now += tc.every
			}
			for shard := range tc.shards {
				for i := shard; i < missed; i += tc.shards {
					r.commit(discord.EventMessageCreate, first+Time(i)*tc.every)
				}
			}
			r.run(0)
			p := r.login(link.Message{}, tc.work)
			p.tick = tc.every / 10
			back, said := r.now, missed
			for len(r.began) < said && r.now-back <= tc.within {
				r.say()
				said++
				p.pass(tc.every)
			}
			if len(r.began) < said {
				t.Errorf("after %v, %d events still wait", r.now-back, said-len(r.began))
			}
			t.Logf("caught up after %v", r.now-back)
		})
	}
}

// paceEntries returns when each entry of a backlog begins, if none of them ever runs out of work.
func paceEntries(outage time.Duration, entries func(firstSentAt int64) []*fsm.Entry) (began []time.Duration) {
	r := newOutage(link.Settings{Pace: true})
	first := r.wall()
	r.run(outage)
	c := r.login(link.Message{}, time.Minute).copy
	back := r.now
	for _, entry := range entries(first) {
		e := &Event{Entry: entry, stream: &Stream{}}
		r.at.Now = r.now
		came, isDue := c.isDueInPace(e)
		for !isDue {
			r.now += ms
			r.at.Now, r.at.Wall = r.now, r.wall()
			came, isDue = c.isDueInPace(e)
		}
		c.beginPaced(e, came)
		began = append(began, r.now-back)
	}
	return began
}

func messageOfShard(shard uint32, sentAt, readAt int64) *fsm.Entry {
	id := (sentAt - discord.Snowflake(0).Time().UnixMilli()) << 22
	raw := fmt.Appendf(nil, `{"id":"%d"}`, id)
	return &fsm.Entry{Type: discord.EventMessageCreate, Shard: fsm.ShardKey{Index: shard}, At: readAt, Raw: raw}
}

// Users go on during the catch-up, so at twice their speed it lasts a little longer than the outage did.
func TestCommandsStayApartUntilTheCatchUpEnds(t *testing.T) {
	const outage, every = 12 * time.Second, 500 * ms
	began := paceEntries(outage, func(first int64) (entries []*fsm.Entry) {
		for sent := time.Duration(0); sent < 2*(outage+paceSlack); sent += every {
			at := first + sent.Milliseconds()
			entries = append(entries, messageOfShard(0, at, at))
		}
		return entries
	})
	for i := 1; i < len(began); i++ {
		if apart := began[i] - began[i-1]; apart < every/2 {
			t.Fatalf("after %v, commands that were sent %v apart begin %v apart", began[i], every, apart)
		}
	}
}

// The journal has the events of a shard that lagged between the newer events of another shard.
func TestLaggingShardDoesNotSlowTheCatchUp(t *testing.T) {
	const outage, everyMS, lagMS = 10 * time.Second, 100, 1500
	began := paceEntries(outage, func(first int64) (entries []*fsm.Entry) {
		for at := first; at < first+outage.Milliseconds(); at += everyMS {
			typing := &fsm.Entry{Type: discord.EventTypingStart, At: at}
			entries = append(entries, messageOfShard(1, at-lagMS, at), typing, messageOfShard(0, at, at))
		}
		return entries
	})
	took, limit := began[len(began)-1], paceSlack+(outage+lagMS*ms)/2
	if took < outage/2-everyMS*ms || took > limit {
		t.Errorf("the backlog took %v, want half of the outage and at most %v", took, limit)
	}
}

// One shard's replay has reached the end of the outage, and those of two others follow in turns.
func TestCommandsOfAShardStayApartInAMixedReplay(t *testing.T) {
	began := paceEntries(10*time.Second, func(first int64) []*fsm.Entry {
		back := first + 10_000
		return []*fsm.Entry{
			messageOfShard(0, first, back), messageOfShard(0, first+3000, back), messageOfShard(0, first+6000, back),
			messageOfShard(1, first, back), messageOfShard(2, first, back), messageOfShard(1, first+400, back),
		}
	})
	if apart := began[5] - began[3]; apart < 200*ms {
		t.Errorf("commands that were sent 400 ms apart begin %v apart", apart)
	}
}

// A channel takes five messages in five seconds. Users stay below that, but catching up doesn't.
func TestCommandsStayApartBehindARateLimit(t *testing.T) {
	for name, tc := range map[string]struct {
		apart         time.Duration
		missed, later int
	}{
		"a long outage":                 {5 * time.Second, 12, 0},
		"users go on":                   {2500 * ms, 12, 6},
		"the backlog only uses it up":   {1200 * ms, 5, 8},
		"they were close to that limit": {1100 * ms, 8, 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := newOutage(link.Settings{Pace: true, StartTimeoutMS: time.Hour.Milliseconds(), LoadTimeoutMS: 1000})
			for range tc.missed {
				r.say()
				r.run(tc.apart)
			}
			p := r.login(link.Message{Busy: true}, 150*ms)
			p.limit = 5
			p.sendReady(link.Message{})
			p.tick = 10 * ms
			for range tc.later {
				r.say()
				p.pass(tc.apart)
			}
			p.pass(15 * time.Second)
			if len(r.began) != tc.missed+tc.later || p.mostAtOnce != 1 {
				t.Errorf("%d commands have run at once; they began at %v", p.mostAtOnce, r.beginnings())
			}
		})
	}
}

// Only a later event tells how long the node was away.
func TestPaceLastsIfAReplayBeginsWithAReaction(t *testing.T) {
	r := newOutage(link.Settings{Pace: true, StartTimeoutMS: time.Hour.Milliseconds()})
	first := r.now
	r.run(40 * time.Second)
	r.commit(discord.EventMessageReactionAdd, first)
	for i := range 40 {
		r.commit(discord.EventMessageCreate, first+Time(i)*time.Second)
	}
	p := r.login(link.Message{}, time.Minute)
	p.tick = 50 * ms
	p.pass(30 * time.Second)
	if len(r.began) != 41 || r.began[40]-r.began[39] != 500*ms {
		t.Errorf("the events begin at %v", r.beginnings())
	}
}
