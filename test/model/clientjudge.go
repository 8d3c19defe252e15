package model

import (
	"fmt"
	"slices"
	"strings"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// commit is something that the cluster has committed, and that clients have to be told of in the order of the log. It
// is an event, or a gap in the events of one of the bot's shards.
type commit struct {
	gap   bool
	k     fsm.ShardKey
	sid   string
	s     int64
	event string
	guild discord.Snowflake
}

// committed returns how many commits its generation had once the log's entry at index was applied.
func (o *oracle) committed(index int) int { return o.ends[index] }

// noteEnd notes how much is committed after an entry of the log.
func (o *oracle) noteEnd() { o.ends = append(o.ends, len(o.commits[o.m.generation()])) }

func (o *oracle) commit(c commit) {
	if len(o.s.clients) > 0 {
		gen := o.m.generation()
		o.commits[gen] = append(o.commits[gen], c)
	}
}

// clientKeyed is a session of a client in a generation.
type clientKeyed struct {
	generation uint64
	sid        string
}

// opening is what became of a session of a client.
type opening struct {
	ended  bool
	counts bool // it last ended under rules that remember ended sessions
	again  bool // it was opened after its end
}

// rulesOpenOnce are the rules from which on no session of a client is opened again after its end.
const rulesOpenOnce = 3

// judgeOpen checks that a late repeat of an OpenClient doesn't reopen a session that has ended (I10). A session that
// ended under older rules may be reopened. A client that resumes such a session gets other events under the same
// numbers, so the client isn't checked any further.
func (o *oracle) judgeOpen(c *fsm.OpenClient, pre observation) {
	if pre.open {
		return // a repeat for a session that is still open
	}
	key := clientKeyed{pre.gen, c.Session.SID}
	was := o.opened[key]
	if was == nil {
		o.opened[key] = &opening{}
		return
	}
	if was.counts {
		o.s.fail("I10", "%s is opened again after its end", c.Session.SID)
	}
	was.ended = false
	was.again = true
}

// noteEnded notes which sessions of clients a command has ended.
func (o *oracle) noteEnded(gen uint64) {
	if !o.changes.Clients {
		return
	}
	o.m.View(func(_ uint64, s *fsm.State) {
		b := s.Bot(botName)
		for key, was := range o.opened {
			if _, open := b.ClientSession(key.sid); !open && !was.ended && key.generation == gen {
				was.ended = true
				was.counts = s.Rules >= rulesOpenOnce
			}
		}
	})
}

// reopened reports whether the client's session was opened again after its end.
func (c *client) reopened() bool {
	was := c.s.oracle.opened[clientKeyed{c.gen, c.sid}]
	return was != nil && was.again
}

// wants reports whether a client has to get an event, given its shard and its intents. It follows Discord's
// documentation, and deliberately shares no code with the proxy.
func (c *client) wants(e *commit) bool {
	if int(uint64(e.guild)>>22)%c.n != c.i {
		return false
	}
	switch e.event {
	case discord.EventGuildCreate, discord.EventGuildDelete:
		return c.intents.Has(discord.IntentGuilds)
	case discord.EventMessageCreate, discord.EventMessageUpdate:
		return c.intents.Has(discord.IntentGuildMessages)
	case discord.EventTypingStart:
		return c.intents.Has(discord.IntentGuildMessageTyping)
	case discord.EventInteractionCreate:
		return true
	}
	return false
}

// due returns the next commit before the index end that the client has to be told of, and that commit's index. e is
// nil if there is no such commit.
func (c *client) due(end int) (at int, e *commit) {
	list := c.s.oracle.commits[c.gen]
	for at = c.at; at < min(end, len(list)); at++ {
		if e := &list[at]; c.mustHearOf(e) {
			return at, e
		}
	}
	return at, nil
}

// mustHearOf reports whether a commit concerns the client. A gap does if its shard may have some of the client's
// guilds.
func (c *client) mustHearOf(e *commit) bool {
	if e.gap {
		return e.k.Shares(uint32(c.i), uint32(c.n))
	}
	return c.wants(e)
}

// got checks that an event which a client is sent is the next event that the client has to get (I10).
func (c *client) got(e *fsm.Entry, seq int64) {
	if seq <= c.seq {
		c.s.fail("I10", "%s is sent number %d after %d", c, seq, c.seq)
	}
	at, want := c.due(1 << 62)
	switch {
	case c.reopened():
		at = c.positionOf(e, at)
	case want == nil:
		c.s.fail("I10", "%s is sent event %d of %s, and is due none", c, e.S, e.SID)
	case want.gap:
		c.s.fail("I10", "%s goes on in %s behind a gap of shard %v, and wasn't told", c, c.sid, want.k)
	case want.sid != sessionOf(e) || want.s != e.S:
		c.s.fail("I10", "%s is sent event %d of %s, and is due %d of %s", c, e.S, e.SID, want.s, want.sid)
	}
	c.at = at + 1
	c.seq = seq
	c.s.stats.Sent++
}

// positionOf returns the index of an event among the commits. If the event isn't among them, it returns or.
func (c *client) positionOf(e *fsm.Entry, or int) int {
	at := slices.IndexFunc(c.s.oracle.commits[c.gen], func(have commit) bool {
		return !have.gap && have.sid == sessionOf(e) && have.s == e.S
	})
	if at < 0 {
		return or
	}
	return at
}

// hasResumed checks a client's RESUMED (I10). The client must have got everything that was committed before, and its
// session must be of the current generation.
func (c *client) hasResumed(seq int64, index int, gen uint64) {
	if gen != c.gen {
		c.s.fail("I10", "%s goes on in generation %d with a session of generation %d", c, gen, c.gen)
		return
	}
	switch _, want := c.due(c.s.oracle.committed(index)); {
	case c.reopened():
		c.at = c.s.oracle.committed(index)
	case want != nil:
		c.s.fail("I10", "%s has resumed %s up to %d without %+v", c, c.sid, seq, *want)
	}
	if seq < c.seq {
		c.s.fail("I10", "RESUMED of %s has number %d after %d", c, seq, c.seq)
	}
	c.seq = max(c.seq, seq)
}

// unserved says what a client still waits for (I9).
func (c *client) unserved() string {
	switch _, want := c.due(1 << 62); {
	case !c.live():
		return c.String() + " has no connection"
	case c.sid == "":
		return c.String() + " has no session"
	case want != nil && want.gap:
		return fmt.Sprintf("%s wasn't told of a gap of shard %v", c, want.k)
	case want != nil:
		return c.String() + " has still to be sent events"
	}
	return ""
}

// sessionOf is Discord's id of the session that an entry is of.
func sessionOf(e *fsm.Entry) string {
	sid, _, _ := strings.Cut(e.SID, "#")
	return sid
}
