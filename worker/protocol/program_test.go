package protocol

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// rigEpoch is the wall time of a rig's start.
var rigEpoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

var rigWorker = fsm.ConsumerRef{Bot: "default", Consumer: fsm.WorkerConsumer}

// rigGuild has all events.
const rigGuild = 1

func (r *rig) wall() int64 { return rigEpoch.Add(r.now).UnixMilli() }

// connectShard gives the bot a session, so that events can be committed.
func (r *rig) connectShard() {
	shard := fsm.ShardKey{Layout: 1}
	for _, cmd := range []fsm.Command{
		&fsm.Layout{Bot: "default", Total: 1},
		&fsm.Grant{Bot: "default", Shard: shard, To: r.Self},
		&fsm.Ready{Bot: "default", Shard: shard, Epoch: 1, SID: "s", S: 1, Raw: []byte(`{"user":{"id":"7"}}`)},
	} {
		if res := r.apply(cmd); res.Code != fsm.OK {
			panic(fmt.Sprintf("%T: %+v", cmd, res))
		}
	}
	r.seq = 1
}

// commit commits an event that is read now, and that Discord has first sent at a time.
func (r *rig) commit(event string, sent Time) { r.commitWith(event, sent, "") }

// commitWith is commit for an event with further fields, which end with a comma. They override the usual ones.
func (r *rig) commitWith(event string, sent Time, fields string) {
	id := (rigEpoch.Add(sent).UnixMilli()-discord.Snowflake(0).Time().UnixMilli())<<22 + r.seq
	raw := fmt.Appendf(nil, `{"id":"%d","channel_id":"1",%s"nonce":0}`, id, fields)
	cmd := &fsm.Events{
		Bot: "default", Shard: fsm.ShardKey{Layout: 1}, Epoch: 1, SID: "s", Prev: r.seq, At: r.wall(),
		Evs: []fsm.Event{{S: r.seq + 1, Type: event, Guild: rigGuild, Raw: raw}},
	}
	if res := r.apply(cmd); res.Code != fsm.OK {
		panic(fmt.Sprintf("%+v", res))
	}
	r.seq++
}

// say commits a message that is sent now.
func (r *rig) say() { r.commit(discord.EventMessageCreate, r.now) }

// program plays the add-on of a copy, whose events each have work for a time.
type program struct {
	*rig
	copy *WorkerCopy
	work time.Duration
	// workOf, unless it is nil, takes the place of work. Its argument counts the events.
	workOf func(n int) time.Duration
	tick   time.Duration // how long the add-on takes to answer
	// If limit isn't 0, each event makes a request, of which Discord allows so many in five seconds.
	limit, used int
	resetAt     Time
	got         map[string]int // counts the events of each type
	muted       int            // counts the events that only update the cache
	received    []*fsm.Entry   // the events, in their order
	confirms    int            // counts the events whose beginning was to be reported at once
	paced       map[uint64]bool
	mostAtOnce  int      // of the events that have run together
	ends        []runEnd // the earliest first
}

type runEnd struct {
	pos uint64
	at  Time
}

// login makes the newest copy send a ready.
func (r *rig) login(ready link.Message, work time.Duration) *program {
	c := r.started[len(r.started)-1]
	c.AddLink(nil, link.Message{Process: "main", Confirms: r.addonConfirms})
	p := r.connect(c, work)
	p.sendReady(ready)
	return p
}

// connect gives a copy its gateway connection.
func (r *rig) connect(c *WorkerCopy, work time.Duration) *program {
	begin := &fsm.BeginCopy{ConsumerRef: c.Ref, ID: c.ID, Intents: uint64(discord.IntentGuildMessages), Now: r.wall()}
	from := r.apply(begin).Version
	r.m.View(func(_ uint64, s *fsm.State) {
		last := s.Bot(c.Ref.Bot).LastPos
		origin := Origin{From: from, GuildsAt: from, Last: last, KeyPrefix: "k"}
		if c.BeginsWithPresent(s, from) {
			origin.GuildsAt = last
		}
		c.Begin(origin)
	})
	_, _ = c.AddStream(r.now, nil, Identify{Shards: 1, Passes: func(*fsm.Entry) bool { return true }})
	return &program{
		rig: r, copy: c, work: work, tick: time.Millisecond,
		got: map[string]int{}, paced: map[uint64]bool{},
	}
}

func (p *program) sendReady(m link.Message) {
	m.Op = link.OpReady
	m.Shards = []int{0}
	p.copy.Handle(nil, m)
	p.pass(0)
}

// pass lets time go by, a tick at a time.
func (p *program) pass(d time.Duration) {
	end := p.now + d
	for p.run(0); ; p.run(max(p.tick, time.Millisecond)) {
		p.read()
		for len(p.ends) > 0 && p.ends[0].at <= p.now {
			events := []uint64{p.ends[0].pos}
			p.ends = p.ends[1:]
			p.copy.Handle(nil, link.Message{Op: link.OpDone, Events: events})
			if p.paced[events[0]] {
				p.copy.Handle(nil, link.Message{Op: link.OpIdle, Events: events})
			}
		}
		if p.now >= end {
			return
		}
	}
}

func (p *program) read() {
	stream := p.copy.connections.streams[0]
	items, _ := stream.Take()
	for _, it := range items {
		if bytes.Equal(it.Tag, mutedTag) || bytes.Equal(it.Tag, replayTag) {
			p.muted++
		}
		if it.Entry != nil && it.Type != eventOrders {
			p.received = append(p.received, it.Entry)
		}
		switch {
		case it.Entry == nil:
			stream.Pong(it.Ping)
		case it.Type == eventOrders:
			var o orders
			_ = json.Unmarshal(it.Raw, &o) // if it fails, no event gets idle
			p.confirms += len(o.Confirm)
			for _, pos := range o.Pace {
				p.paced[pos] = true
			}
		case it.Ahead:
			p.got[it.Type]++
		default:
			p.got[it.Type]++
			p.mostAtOnce = max(p.mostAtOnce, len(p.ends)+1)
			work := p.work
			if p.workOf != nil {
				work = p.workOf(p.got[it.Type])
			}
			p.ends = append(p.ends, runEnd{it.Pos, p.awaitLimit() + work + time.Millisecond})
			slices.SortStableFunc(p.ends, func(a, b runEnd) int { return cmp.Compare(a.at, b.at) })
		}
	}
}

// awaitLimit returns when an event's request may go.
func (p *program) awaitLimit() Time {
	const window = 5 * time.Second
	if p.limit == 0 {
		return p.now
	}
	if p.now >= p.resetAt || p.used == p.limit {
		p.resetAt = max(p.now, p.resetAt) + window
		p.used = 0
	}
	p.used++
	if p.used == p.limit {
		p.copy.NoteRateLimit(p.resetAt - p.now)
	}
	return max(p.now, p.resetAt-window)
}

// newOutage returns a rig whose first copy has served and crashed, so that events wait for the second.
func newOutage(settings link.Settings) *rig {
	r := newRigWith(settings)
	r.connectShard()
	p := r.login(link.Message{}, 0)
	p.tick = 100 * time.Millisecond
	p.pass(healthyAfter)
	r.exit(p.copy)
	r.run(time.Second)
	return r
}

// loginWithoutAddon has the newest copy log in as a library does that botnode has no add-on for.
func (r *rig) loginWithoutAddon() *program {
	c := r.started[len(r.started)-1]
	_, _, _ = c.Identify()
	r.run(0)
	p := r.connect(c, time.Hour) // so that it reports the end of no event
	p.pass(0)
	return p
}
