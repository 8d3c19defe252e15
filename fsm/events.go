package fsm

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// Event is one dispatch event of Discord's gateway, as the owner of its shard has read it.
type Event struct {
	S     int64
	Type  string
	Guild discord.Snowflake // 0 where the event has none
	// Lane orders the event: by default, events of one lane are handled one after the other. The
	// owner sets it to an interaction's id, a channel or a guild (protocol.GuildAndLane).
	Lane discord.Snowflake
	Deep bool   // nested too deep to be looked at: journaled, no effect on caches
	Raw  []byte // the d of the frame
	// Slices locates the JSON members of Raw that the caches read, as cache.Slice found them; empty
	// if Raw wasn't scanned.
	Slices []byte
	// Skips names the owner's handlers whose filters reject the event.
	Skips []string
}

// Events carries consecutive events of a session.
//
// Guard: the epoch is in force, the session is the shard's, and Prev <= C < the last event's S. C is the shard's
// committed sequence number. Effect: each event above C changes the caches, and enters the journal if the bot is
// interested in it. Afterwards C is the last event's S.
//
// The owner scans the payload once, so that no other node has to: Guild, Lane and Slices travel with the event.
type Events struct {
	Bot   string
	Shard ShardKey
	Epoch uint64
	SID   string
	Prev  int64 // the sequence read before the first event, or the one sent in RESUME
	At    int64 // when the most urgent event was read, Unix milliseconds
	// Jump says that the first event follows a RESUME and skips a number: Discord may have withheld
	// something. It is recorded as a gap, unless the number turns out to be the one after C.
	Jump bool
	Evs  []Event
	// Session is the session's number among the shard's (State.SessionNumber).
	Session uint64
}

func (c *Events) wire(x codec) {
	x.string(&c.Bot)
	x.shard(&c.Shard)
	x.uint(&c.Epoch)
	x.string(&c.SID)
	x.int(&c.Prev)
	x.int(&c.At)
	x.bool(&c.Jump)
	types := eventTypes(c.Evs)
	x.strings(&types)
	prev := c.Prev
	for e := range x.list(&c.Evs, 7) {
		x.oneOf(&e.Type, types, slices.Index, "an event has an invalid event type number")
		x.intAfter(&e.S, prev)
		x.uint(&e.Guild)
		x.uint(&e.Lane)
		x.bool(&e.Deep)
		x.bytesOrNil(&e.Slices)
		x.bytes(&e.Raw)
		prev = e.S
	}
	if x.hasMore(c.Session > 0) {
		x.uint(&c.Session)
		wireSkips(x, c.Evs)
	}
}

// eventTypes returns each type of the events once, in the order of their first use.
func eventTypes(evs []Event) (types []string) {
	for i := range evs {
		if !slices.Contains(types, evs[i].Type) {
			types = append(types, evs[i].Type)
		}
	}
	return types
}

func (c *Events) apply(s *State) Result {
	b, sh, res := s.shard(c.Bot, c.Shard)
	if sh == nil {
		return res
	}
	if !sh.inForce(c.Epoch) || !sh.hasSession(s, c.SID, c.Session) {
		return sh.fenced()
	}
	if len(c.Evs) == 0 {
		return refused("event batch is empty")
	}
	last := c.Evs[len(c.Evs)-1].S
	if last <= sh.C {
		return Result{Code: Old, C: sh.C, Epoch: sh.Epoch}
	}
	if c.Prev > sh.C {
		return Result{Code: Gap, C: sh.C, Epoch: sh.Epoch}
	}
	if c.Jump && sh.C+1 < c.Evs[0].S {
		// C may have passed Prev, if the owner read a batch before its RESUME and committed it
		// afterwards.
		b.recordGap(GapRecord{Shard: sh.Key, Kind: "jump", From: sh.C, To: c.Evs[0].S, At: c.At})
	}
	b.noteResumed(sh)
	b.fragments.drop(sh.Key, b.shards)
	b.answers.expire(b.answersClock(c.At))
	in := intake{at: c.At, sid: sh.session(s), handlers: s.handlersOf(sh.Owner, b)}
	before := b.LastPos
	for i := range c.Evs {
		e := &c.Evs[i]
		if e.S <= sh.C {
			continue
		}
		if !s.blank(e) && !b.superseded(s, sh, e) && !sh.takeOwed(e) {
			b.dispatch(s, sh, &in, e)
		}
		sh.C = max(sh.C, e.S) // per event, so that a number that doesn't rise has no effect
	}
	b.extendAllowances(sh.Owner, before)
	return sh.ok()
}

// intake is what the events of one command share on their way to the journal.
type intake struct {
	at       int64
	sid      string       // session name for the entries
	handlers handlerTable // handlers of the owner's program
	runner   NodeRef      // runner of the entries; zero for the shard's owner
}

// session returns the session's name in the journal. Message nonces are made of this name and the
// event's number, and a server may reuse a session id, whose numbers then repeat.
func (sh *Shard) session(s *State) string {
	if !s.hasRules(rulesSessionName) {
		return sh.SID
	}
	return sh.SID + "#" + strconv.FormatUint(sh.Sessions, 10)
}

// SessionNumber identifies a shard's session in commands, together with its id. A server may reuse
// an id, and a late command would then hit the wrong session. It is 0, for none, until every node
// knows rules 5.
func (s *State) SessionNumber(sh *Shard) uint64 {
	if !s.hasRules(rulesSessionNumber) {
		return 0
	}
	return sh.Sessions
}

// hasSession reports whether a session is the shard's present one. number is 0 if the command names no session number.
func (sh *Shard) hasSession(s *State, sid string, number uint64) bool {
	if sid == "" || sh.SID != sid {
		return false
	}
	return number == 0 || number == s.SessionNumber(sh)
}

// payload returns an event's data for an entry to keep. The data is copied, because a slice of the batch would keep
// hundreds of other events in memory while a handler hangs. Data that makes up most of its batch isn't copied, since
// copying 25 MB takes 10 ms.
func (s *State) payload(raw []byte) []byte {
	if len(raw) < MaxBatch {
		return bytes.Clone(raw)
	}
	s.refersToEntry = true
	return raw
}

// wants reports whether the journal takes events of a type.
func (b *Bot) wants(handlers handlerTable, event string) bool {
	if len(handlers[event]) > 0 {
		return true
	}
	if _, ok := b.interests[event]; ok {
		return true
	}
	if event == EventRepair { // a client with a session isn't sent it
		return b.consumers.wants(event)
	}
	return b.clients.wants(event) || b.consumers.wants(event)
}

// cacheEffects returns the optional cache effects that are in force for a shard's events.
func (s *State) cacheEffects(sh *Shard) cache.Effects {
	told := discord.Intents(sh.Intents).Has(discord.IntentGuildMembers)
	return cache.Effects{
		Threads: s.hasRules(rulesThreads), Bans: s.hasRules(rulesBans) && !told,
		Obfuscation: s.hasRules(rulesObfuscation), Implied: s.hasRules(rulesImplied),
		WholeBefore: s.hasRules(rulesWholeBefore), Venues: s.hasRules(rulesVenues),
	}
}

// dispatch applies an event, unless its guild is being cached in steps.
func (b *Bot) dispatch(s *State, sh *Shard, in *intake, e *Event) {
	if !e.Deep && s.hasRules(rulesAnswers) {
		b.rememberFromEvent(e, in.at)
	}
	b.noteInvitations(s, sh, e)
	if !b.queueIfArriving(s, sh, in, e) {
		b.applyEvent(s, sh, in, e)
	}
}

// applyEvent applies an event to the caches, then to the journal.
func (b *Bot) applyEvent(s *State, sh *Shard, in *intake, e *Event) {
	handlers := in.handlersFor(e)
	var before []byte
	rulesKeepBefore := e.Type != discord.EventMessageDeleteBulk || s.hasRules(rulesBulkBefore)
	if len(handlers) > 0 && !e.Deep && rulesKeepBefore {
		b.cache.Follow(s.cacheEffects(sh))
		before = b.cache.Before(e.Type, e.Raw)
	}
	if e.Type == discord.EventInteractionCreate && !e.Deep && s.hasRules(rulesInteractions) {
		b.noteInteraction(e.Raw, in.at)
	}
	past := cachedPast{before: before, joinsVoice: b.joinsVoice(s, e)}
	b.cacheEvent(s, sh, e)
	b.journalEvent(s, sh, in, e, handlers, past)
}

// cachedPast is what an event's entry keeps of the cache as it was before the event.
type cachedPast struct {
	before     []byte
	joinsVoice bool
}

// joinsVoice reports whether an event brings a member who was in no voice channel into one. Only a worker needs that.
func (b *Bot) joinsVoice(s *State, e *Event) bool {
	if e.Type != discord.EventVoiceStateUpdate || e.Deep || b.mainConsumer() == nil || !s.hasRules(rulesVoiceJoins) {
		return false
	}
	policy := b.cache.Policies()[cache.VoiceStates]
	cachesAll := policy.Mode == cache.On && policy.Filter == nil
	_, wasInVoice := b.cache.VoiceState(e.Guild, discord.Snowflake(jsonscan.ID(jsonscan.Get(e.Raw, "user_id"))))
	return cachesAll && !wasInVoice && jsonscan.ID(jsonscan.Get(e.Raw, "channel_id")) != 0
}

// cacheEvent applies an event to the caches.
func (b *Bot) cacheEvent(s *State, sh *Shard, e *Event) {
	if !e.Deep {
		b.cache.Follow(s.cacheEffects(sh))
		b.cache.ApplySliced(int(sh.Key.Index), int(sh.Key.Layout), e.Type, e.Raw, e.Slices)
	}
}

// journalEvent puts an event into the journal if anybody wants it there.
func (b *Bot) journalEvent(s *State, sh *Shard, in *intake, e *Event, handlers []string, past cachedPast) {
	join := b.settleInvitation(s, e)
	if past.joinsVoice {
		join = JoinNew
	}
	s.changes.Intakes = append(s.changes.Intakes,
		Intake{Event: *e, Bot: b, Shard: sh, SID: in.sid, At: in.at, Generation: s.Generation})
	taken := &s.changes.Intakes[len(s.changes.Intakes)-1]
	if !b.wants(in.handlers, e.Type) {
		return
	}
	if len(in.handlers[e.Type]) == 0 && b.unrequestedChunk(e) {
		return
	}
	runner := in.runner
	if runner.None() {
		runner = sh.Owner
	}
	taken.Entry = &Entry{
		Bot: b.Name, Shard: sh.Key, SID: in.sid, S: e.S, Type: e.Type,
		Guild: e.Guild, Lane: e.Lane, At: in.at, Raw: s.payload(e.Raw), Before: past.before,
		Handlers: handlers, Runner: runner, Why: sh.Why, Join: join,
	}
	b.refuseIfStopped(taken.Entry)
	b.append(s, sh, taken.Entry)
}
