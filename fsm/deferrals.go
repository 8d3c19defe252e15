package fsm

import (
	"encoding/hex"
	"maps"
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// If a worker or a client doesn't answer an interaction in time, a node defers the interaction for it. A
// deferral.Record says what has been sent for such an interaction. The records are stored among the remembered answers,
// so they expire and are bounded like those.

const (
	// deferralLife is how long a record is kept, in milliseconds. It is longer than AnswerLife. When the remembered
	// answers exceed their bound, those that expire first are dropped, and so the records are dropped last.
	deferralLife = 2 * InteractionLife
	// answeredLife is how long a record is kept that only says that the program has answered, and no deferral is
	// needed.
	answeredLife = 60 * 1000
	// maxHistories bounds the commands of a bot whose history is known.
	maxHistories = 4096
)

// DeferralName names the record of the interaction that has a token.
func DeferralName(token string) string { return hashToken(token).deferralName() }

func (h tokenHash) deferralName() string { return "deferral " + hex.EncodeToString(h[:]) }

// deferralNameOf names the record of the interaction in an entry. It returns "" if the entry has no token.
func deferralNameOf(e *Entry) string {
	if token := jsonscan.String(jsonscan.Get(e.Raw, "token")); token != "" {
		return DeferralName(token)
	}
	return ""
}

func stubName(message discord.Snowflake) string { return "stub " + message.String() }

// Deferral returns a record by its name, or an empty record if there is none.
func (b *Bot) Deferral(name string) deferral.Record {
	var record deferral.Record
	if a, ok := b.answers.byName.Get(name); ok {
		wireDeferral(reading(&reader{b: a.Body}), &record)
	}
	return record
}

func (b *Bot) putDeferral(name string, record deferral.Record, expires int64) {
	var w writer
	wireDeferral(writing(&w), &record)
	b.answers.put(storedAnswer{Answer: Answer{Name: name, Body: w.b}, expires: expires})
}

// IsStub reports whether a message is the Stub of a record: a node's deferral that is left over, because the program's
// answer became a follow-up.
func (b *Bot) IsStub(message discord.Snowflake) bool {
	_, ok := b.answers.byName.Get(stubName(message))
	return ok
}

// History returns how a command has answered interactions in the past. command is a deferral.Interaction's Command.
func (b *Bot) History(command uint64) deferral.History { return b.histories[command] }

func wireDeferral(x codec, d *deferral.Record) {
	x.byte(&d.Type)
	x.byte(&d.Outcome)
	x.int(&d.ClaimedAt)
	x.uint(&d.Rev)
	x.uint(&d.Sum)
	x.uint(&d.FillSum)
	x.uint(&d.Original)
	x.uint(&d.Stub)
	x.bool(&d.Private)
	x.bool(&d.Answered)
	x.bool(&d.Unfilled)
	x.bool(&d.UnfilledPrivate)
	x.bool(&d.Placeholder)
	x.bool(&d.Withdrawn)
	x.bool(&d.Deleted)
	if x.hasMore(d.Notice != deferral.NoNotice) {
		x.byte(&d.Notice)
		x.byte(&d.NoticeStage)
		x.require(d.Notice != deferral.NoNotice, "an interaction's record has an empty notice")
	}
}

// PutDeferral replaces the record of an interaction, and raises the record's Rev.
//
// Guard: Record.Rev equals the Rev of the stored record.
type PutDeferral struct {
	Bot    string
	Name   string // a result of DeferralName
	Now    int64  // Unix milliseconds
	Record deferral.Record
}

func (c *PutDeferral) wire(x codec) {
	x.string(&c.Bot)
	x.string(&c.Name)
	x.int(&c.Now)
	wireDeferral(x, &c.Record)
}

func (c *PutDeferral) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	if c.Record.Notice != deferral.NoNotice && !s.hasRules(RulesInterruptions) {
		return needsRules(RulesInterruptions)
	}
	had := b.Deferral(c.Name)
	next := c.Record
	if had.Rev != next.Rev {
		return Result{Code: Old}
	}
	expires := c.Now + deferralLife
	if next == (deferral.Record{Answered: true}) {
		expires = c.Now + answeredLife
	}
	next.Rev++
	b.putDeferral(c.Name, next, expires)
	if next.Stub != had.Stub {
		b.answers.put(storedAnswer{Answer: Answer{Name: stubName(next.Stub)}, expires: expires})
	}
	isForAnswer := !next.IsRefusal() && next.Notice == deferral.NoNotice
	if next.Outcome == deferral.Accepted && had.Outcome != deferral.Accepted && isForAnswer {
		b.Deferred++
	}
	return Result{}
}

// AddHistory records how one of the bot's commands has answered an interaction.
//
// Guard: none, since a history only grows.
type AddHistory struct {
	Bot     string
	Command uint64
	History deferral.History
}

func (c *AddHistory) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.Command)
	x.byte(&c.History)
}

func (c *AddHistory) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	if _, known := b.histories[c.Command]; !known && len(b.histories) >= maxHistories {
		// The keys are hashes, so this forgets an arbitrary half.
		maps.DeleteFunc(b.histories, func(command uint64, _ deferral.History) bool { return command%2 == c.Command%2 })
	}
	b.histories[c.Command] |= c.History
	return Result{}
}

func (s *State) botsWithDeferrals() []*Bot {
	return slices.DeleteFunc(sortedValues(s.bots), func(b *Bot) bool {
		return len(b.histories) == 0 && b.Deferred == 0
	})
}

func (s *State) wireDeferrals(x codec) {
	const fault = "the saved history of commands refers to an unknown bot"
	for b := range x.bots(s, x.uncounted(s.botsWithDeferrals()), fault) {
		x.uint(&b.Deferred)
		for command, history := range x.entries(&b.histories, 2) {
			x.uint(command)
			x.byte(history)
		}
	}
}
