package fsm

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/zeebo/xxh3"

	"github.com/botnode/botnode/discord"
)

// EventTick is the type of the journal entries that schedules make.
const EventTick = "BOTNODE_TICK"

// tickSID takes the place of the session in a tick's entry. Together with the time and the schedule's name it
// identifies the tick, which the nonces of the tick's messages need.
const tickSID = "tick"

// Tick makes the journal entry for one occurrence of a schedule. A schedule's first Tick only records the time, and so
// does a Tick with Quiet.
//
// Guard: the owner of the bot's first shard has the schedule in its program, or else the entry would become a dead
// letter during a rollout. Due is after the schedule's last tick, so each occurrence has at most one entry, whoever
// proposes it.
type Tick struct {
	Bot   string
	Name  string // name of the schedule, and of the handler that gets the entry
	Due   int64  // scheduled time, Unix milliseconds
	At    int64  // when it was proposed, by the proposer's clock
	Quiet bool
}

func (c *Tick) wire(x codec) {
	x.string(&c.Bot)
	x.string(&c.Name)
	x.int(&c.Due)
	x.int(&c.At)
	x.bool(&c.Quiet)
}

func (c *Tick) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	if len(c.Name) == 0 || len(c.Name) > MaxKey {
		return refused("schedule name must be 1 to 512 bytes long")
	}
	last, known := b.ticks[c.Name]
	if known && c.Due <= last {
		return Result{Code: Old}
	}
	if !known || c.Quiet || b.hasRun(s, c.Name, c.Due) {
		b.ticks[c.Name] = c.Due
		return Result{}
	}
	sh := b.firstShard()
	if sh == nil {
		return noneConnected
	}
	if p, ok := s.handlers[sh.Owner]; ok && !slices.Contains(p[b.Name][EventTick], c.Name) {
		return refused("this schedule isn't defined on the node that would run it")
	}
	b.ticks[c.Name] = c.Due
	lane := discord.Snowflake(xxh3.HashString(c.Name))
	raw := fmt.Appendf(nil, `{"name":%s,"due":%d}`, quoteJSON(c.Name), c.Due)
	b.append(s, sh, &Entry{
		Bot: b.Name, Shard: sh.Key, SID: tickSID, S: c.Due, Type: EventTick,
		Lane: lane, At: c.At, Raw: raw, Handlers: []string{c.Name}, Runner: sh.Owner, Why: sh.Why,
	})
	return Result{}
}

// Serves reports whether the bot has a shard that isn't parked. Only then does this cluster run the
// work that belongs to no shard.
func (b *Bot) Serves() bool { return b.firstShard() != nil }

// firstShard returns the first shard that isn't parked, or nil. It takes the entries that belong to no shard.
func (b *Bot) firstShard() *Shard {
	for _, sh := range b.sortedShards() {
		if sh.Key.Layout == b.Layout && !sh.Parked {
			return sh
		}
	}
	return nil
}

// LastTick returns the Due of a schedule's newest Tick, Unix milliseconds.
func (b *Bot) LastTick(name string) (due int64, known bool) {
	due, known = b.ticks[name]
	return due, known
}

// timesKey returns the key under which Bot.ticks records at which times a schedule runs. The value has the number of
// changes in its upper half, and a hash of the times in its lower half. So the value rises with each change, as the
// guard of Tick requires, and a plain Tick can record it under any rules.
func timesKey(name string) string {
	return "\x00times " + strconv.FormatUint(xxh3.HashString(name), 16)
}

func hashTimes(times string) uint32 { return uint32(xxh3.HashString(times)) }

// HasTimes reports whether a description of a schedule's times is the one on record, and whether there is a record.
func (b *Bot) HasTimes(name, times string) (same, recorded bool) {
	v, recorded := b.ticks[timesKey(name)]
	return recorded && uint32(v) == hashTimes(times), recorded
}

// RecordTimes returns the command that records a description of a schedule's times.
func (b *Bot) RecordTimes(name, times string) *Tick {
	key := timesKey(name)
	changes := b.ticks[key]>>32 + 1
	return &Tick{Bot: b.Name, Name: key, Due: changes<<32 | int64(hashTimes(times)), Quiet: true}
}
