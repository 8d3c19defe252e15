package fsm

import (
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/zeebo/xxh3"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// EventTimer is the type of the journal entries that timers make.
const EventTimer = "BOTNODE_TIMER"

// timerPrefix is the prefix of the keys of timers. A timer is an item of the key-value store, so it commits with a
// handler's other writes. At the item's Expires the timer fires instead of expiring.
const timerPrefix = "botnode/timer/"

// TimerKey returns the store's key of a timer. The function's name has no slash, and id
// distinguishes that function's timers.
func TimerKey(function, id string) string { return timerPrefix + function + "/" + id }

// splitTimer is the inverse of TimerKey; ok is false for keys that are no timer's.
func splitTimer(key string) (function, id string, ok bool) {
	rest, ok := strings.CutPrefix(key, timerPrefix)
	if !ok {
		return "", "", false
	}
	function, id, ok = strings.Cut(rest, "/")
	return function, id, ok && function != ""
}

// IsTimer reports whether a key is that of a timer.
func IsTimer(key string) bool {
	_, _, ok := splitTimer(key)
	return ok
}

// Timer is a function that is to run at a time.
type Timer struct {
	Function, ID string
	Due          int64  // Unix milliseconds
	Body         []byte // a JSON object: the guild, if there is one, and the value
	Version      uint64 // version of its item in the store
}

// timerIndexes index the timers by function. They are derived from the items.
type timerIndexes struct {
	of    map[string]dueIndex
	count int
}

// set and unset keep the index in line with a timer's item.
func (t *timerIndexes) set(function, key string, at int64) {
	idx := t.of[function]
	if idx == nil {
		idx = newDueIndex()
		t.of[function] = idx
	}
	idx.Set(due{at, key})
	t.count++
}

func (t *timerIndexes) unset(function, key string, at int64) {
	idx := t.of[function]
	if idx == nil {
		return
	}
	if _, had := idx.Delete(due{at, key}); had {
		t.count--
	}
	if idx.Len() == 0 {
		delete(t.of, function)
	}
}

// fired maps the key of a timer that has fired to the journal entry that the timer became. The key stays while the
// entry is pending or a dead letter. The map is derived from the entries. A key has at most one entry, because setting
// the timer again withdraws the earlier entry.
type fired map[string]*Entry

// add records a new or changed entry.
func (r fired) add(e *Entry) {
	if e.Type == EventTimer {
		r[firedKey(e)] = e
	}
}

// remove forgets an entry, unless another has replaced it.
func (r fired) remove(e *Entry) {
	if e.Type != EventTimer {
		return
	}
	if key := firedKey(e); r[key] == e {
		delete(r, key)
	}
}

// firedKey returns the key of an entry's timer. The entry's SID is the key, "#" and the item's
// version, so it is unique.
func firedKey(e *Entry) string {
	return e.SID[:max(0, strings.LastIndexByte(e.SID, '#'))]
}

// firedBit distinguishes a fired timer's version from its version before firing.
const firedBit = 1 << 63

// KVRead returns a key as handlers read it: a fired timer stays visible, without a value, until its
// function is done. So a handler that cancels a timer knows whether the function has committed.
func (b *Bot) KVRead(key string) KVItem {
	item, there := b.KVGet(key)
	if e := b.journal.fired[key]; e != nil && !there {
		version, _ := strconv.ParseUint(e.SID[len(key)+1:], 10, 64) // as fire has written it
		return KVItem{Version: version | firedBit}
	}
	return item
}

// TimerRuns reports whether a key is that of a timer that has fired, and whose function is neither
// done nor given up.
func (b *Bot) TimerRuns(key string) bool {
	e := b.journal.fired[key]
	if e == nil {
		return false
	}
	_, dead := b.journal.dead.Get(e.Pos)
	return !dead
}

// applyTimerWrites applies a command's writes to timers. A fired timer that is replaced or deleted is
// withdrawn, so its function's writes won't commit. A timer that is set to fire at once is fired.
func (b *Bot) applyTimerWrites(s *State, changes []KVChange) {
	for _, ch := range changes {
		function, _, ok := splitTimer(ch.Key)
		if !ok {
			continue
		}
		if e := b.journal.fired[ch.Key]; e != nil {
			b.cancelFired(s, e)
		}
		if item, there := b.kv.items.Get(ch.Key); there && ch.Expires < 0 && item.Expires == -ch.Expires {
			if sh := b.shardForTimer(s, function, ch.Key, item.Value); sh != nil {
				b.fire(s, sh, ch.Key, item, item.Expires)
			}
		}
	}
}

// cancelFired removes a fired timer's entry or dead letter.
func (b *Bot) cancelFired(s *State, e *Entry) {
	if d, dead := b.journal.dead.Get(e.Pos); dead {
		b.journal.removeDeadLetter(d)
	} else {
		b.journal.remove(s, b.shards[e.Shard], e)
	}
	b.releaseAnswers(e.Pos)
}

// shardForTimer returns the shard that gets a timer's entry. That is the shard of the timer's guild if its owner's
// program has the function, and otherwise another shard whose owner has the function. If no owner has it, the result is
// nil.
func (b *Bot) shardForTimer(s *State, function, key string, body []byte) *Shard {
	if b.Layout == 0 {
		return nil
	}
	first := xxh3.HashString(key)
	if guild := guildOfTimer(body); guild != 0 {
		first = uint64(guild) >> 22
	}
	for i := range uint64(b.Layout) {
		k := ShardKey{Layout: b.Layout, Index: uint32((first + i) % uint64(b.Layout))}
		if sh := b.shards[k]; sh != nil && !sh.Parked && s.node(sh.Owner) != nil &&
			slices.Contains(s.handlers[sh.Owner][b.Name][EventTimer], function) {
			return sh
		}
	}
	return nil
}

func guildOfTimer(body []byte) discord.Snowflake {
	return discord.Snowflake(jsonscan.ID(jsonscan.Get(body, "guild_id")))
}

// fire turns a timer into a journal entry.
func (b *Bot) fire(s *State, sh *Shard, key string, item KVItem, at int64) {
	function, id, _ := splitTimer(key)
	b.kv.rev++
	b.kv.drop(key)
	guild := guildOfTimer(item.Value)
	lane := guild
	if lane == 0 {
		lane = discord.Snowflake(xxh3.HashString(function))
	}
	b.append(s, sh, &Entry{
		Bot: b.Name, Shard: sh.Key, SID: key + "#" + strconv.FormatUint(item.Version, 10), S: item.Expires,
		Type:  EventTimer,
		Guild: guild, Lane: lane, At: at, Raw: firedBody(function, id, item),
		Handlers: []string{function}, Runner: sh.Owner, Why: sh.Why,
	})
}

// firedBody is the payload of a timer's entry: its body plus its function, id and time.
func firedBody(function, id string, item KVItem) []byte {
	head := fmt.Appendf(nil, `{"name":%s,"key":%s,"due":%d}`, quoteJSON(function), quoteJSON(id), item.Expires)
	if len(item.Value) < len(`{"":0}`) {
		return head
	}
	return slices.Concat(head[:len(head)-1], []byte(","), item.Value[1:])
}

// Timers returns the unfired timers in order of time, starting at from: those of one function, or
// all if function is empty.
func (kv *kv) Timers(function string, from Timer) iter.Seq[Timer] {
	return func(yield func(Timer) bool) {
		// The next timer of each function, earliest first.
		next := newDueIndex()
		seek := func(name string, from due) {
			kv.timers.of[name].Ascend(from, func(d due) bool {
				next.Set(d)
				return false
			})
		}
		for name := range kv.timers.of {
			if function == "" || name == function {
				seek(name, due{from.Due, TimerKey(from.Function, from.ID)})
			}
		}
		for {
			first, ok := next.PopMin()
			if !ok {
				return
			}
			t, _ := kv.timer(first.key)
			if !yield(t) {
				return
			}
			seek(t.Function, due{first.at, first.key + "\x00"}) // the smallest key after first
		}
	}
}

// KVWithoutTimers is KVScan without the timers, which may be very many, and without the cluster's timeline. Both are
// listed only if prefix begins with ownPrefix.
func (kv *kv) KVWithoutTimers(prefix, from string) iter.Seq2[string, KVItem] {
	if strings.HasPrefix(prefix, ownPrefix) {
		return kv.KVScan(prefix, from)
	}
	return func(yield func(string, KVItem) bool) {
		for key, item := range kv.KVScan(prefix, from) {
			if key >= TimelinePrefix {
				break
			}
			if !yield(key, item) {
				return
			}
		}
		kv.KVScan(prefix, max(from, behindTimers))(yield)
	}
}

// TimelinePrefix is what the keys of the cluster's timeline begin with.
const TimelinePrefix = "botnode/timeline/"

// ownPrefix is common to the timeline and the timers, whose key ranges are adjacent.
const ownPrefix = "botnode/time"

// behindTimers is the first key after all timers.
const behindTimers = "botnode/timer0"

// Timer returns a timer that hasn't fired.
func (kv *kv) Timer(function, id string) (Timer, bool) { return kv.timer(TimerKey(function, id)) }

func (kv *kv) timer(key string) (Timer, bool) {
	item, ok := kv.items.Get(key)
	function, id, _ := splitTimer(key)
	timer := Timer{Function: function, ID: id, Due: item.Expires, Body: item.Value, Version: item.Version}
	return timer, ok && item.Expires > 0
}

// Guild returns the guild that a timer is for, 0 for none.
func (t Timer) Guild() discord.Snowflake { return guildOfTimer(t.Body) }

// Channel returns the channel in which the timer was set, 0 for none.
func (t Timer) Channel() discord.Snowflake {
	return discord.Snowflake(jsonscan.ID(jsonscan.Get(t.Body, "channel_id")))
}

// Value returns what a timer's function is given, as JSON.
func (t Timer) Value() []byte { return jsonscan.Get(t.Body, "value") }

// TimerCount returns how many timers haven't fired.
func (kv *kv) TimerCount() int { return kv.timers.count }

// TimersOf returns how many timers of a function haven't fired.
func (kv *kv) TimersOf(function string) int {
	if idx := kv.timers.of[function]; idx != nil {
		return idx.Len()
	}
	return 0
}

// Functions returns the sorted names of the timer functions that any program has or any timer waits
// for.
func (s *State) Functions(b *Bot) []string {
	names := sortedNames(b.kv.timers.of)
	for _, p := range s.handlers {
		names = union(names, p[b.Name][EventTimer])
	}
	return names
}

// HasFunction reports whether a process that owns a shard has a function, so that timers of it
// can fire.
func (s *State) HasFunction(b *Bot, function string) bool {
	return b.shardForTimer(s, function, "", nil) != nil
}

// TimerFunctions returns the functions that have timers, with the time of the next one, Unix
// milliseconds, and whether an owner's program has the function.
func (s *State) TimerFunctions(b *Bot) iter.Seq2[string, NextTimer] {
	return func(yield func(string, NextTimer) bool) {
		for _, name := range sortedNames(b.kv.timers.of) {
			idx := b.kv.timers.of[name]
			first, _ := idx.Min()
			if !yield(name, NextTimer{Due: first.at, Waiting: idx.Len(), Known: s.HasFunction(b, name)}) {
				return
			}
		}
	}
}

// NextTimer summarizes a function's unfired timers.
type NextTimer struct {
	Due     int64 // time of the next timer, Unix milliseconds
	Waiting int
	Known   bool // a process that owns a shard has the function
}
