package fsm

import (
	"cmp"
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
	if a, ok := b.answers.byName.Get(name); ok {
		return decodeDeferral(&reader{b: a.Body})
	}
	return deferral.Record{}
}

func (b *Bot) putDeferral(name string, record deferral.Record, expires int64) {
	var w writer
	encodeDeferral(&w, &record)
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

func deferralFields(d *deferral.Record) ([]*uint64, []*bool) {
	return []*uint64{&d.Rev, &d.Sum, &d.FillSum, (*uint64)(&d.Original), (*uint64)(&d.Stub)},
		[]*bool{&d.Private, &d.Answered, &d.Unfilled, &d.UnfilledPrivate, &d.Placeholder, &d.Withdrawn, &d.Deleted}
}

func encodeDeferral(w *writer, d *deferral.Record) {
	w.byte(d.Type)
	w.byte(byte(d.Outcome))
	w.int(d.ClaimedAt)
	numbers, flags := deferralFields(d)
	for _, n := range numbers {
		w.uint(*n)
	}
	for _, flag := range flags {
		w.bool(*flag)
	}
	if d.Notice != deferral.NoNotice { // any other record has the bytes that nodes of older rules can read
		w.byte(byte(d.Notice))
		w.byte(byte(d.NoticeStage))
	}
}

func decodeDeferral(r *reader) deferral.Record {
	d := deferral.Record{Type: r.byte(), Outcome: deferral.Outcome(r.byte()), ClaimedAt: r.int()}
	numbers, flags := deferralFields(&d)
	for _, n := range numbers {
		*n = r.uint()
	}
	for _, flag := range flags {
		*flag = r.bool()
	}
	if len(r.b) == 0 {
		return d
	}
	d.Notice = deferral.Notice(r.byte())
	d.NoticeStage = deferral.NoticeStage(r.byte())
	if d.Notice == deferral.NoNotice {
		r.fail("an interaction's record has an empty notice")
	}
	return d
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

// Kind implements Command.
func (*PutDeferral) Kind() Kind { return KindPutDeferral }

func (c *PutDeferral) encode(w *writer) {
	w.string(c.Bot)
	w.string(c.Name)
	w.int(c.Now)
	encodeDeferral(w, &c.Record)
}

func (c *PutDeferral) decode(r *reader) {
	c.Bot = r.string()
	c.Name = r.string()
	c.Now = r.int()
	c.Record = decodeDeferral(r)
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

// Kind implements Command.
func (*AddHistory) Kind() Kind { return KindAddHistory }

func (c *AddHistory) encode(w *writer) {
	w.string(c.Bot)
	w.uint(c.Command)
	w.byte(byte(c.History))
}

func (c *AddHistory) decode(r *reader) {
	c.Bot = r.string()
	c.Command = r.uint()
	c.History = deferral.History(r.byte())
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

func (s *State) encodeDeferrals(w *writer) {
	for _, b := range s.botsWithDeferrals() {
		w.string(b.Name)
		w.uint(b.Deferred)
		w.uint(uint64(len(b.histories)))
		for _, command := range sortedKeys(b.histories, cmp.Compare) {
			w.uint(command)
			w.byte(byte(b.histories[command]))
		}
	}
}

func (s *State) decodeDeferrals(r *reader) {
	for len(r.b) > 0 && r.err == nil {
		b := s.bots[r.string()]
		if b == nil {
			r.fail("the saved history of commands refers to an unknown bot")
			return
		}
		b.Deferred = r.uint()
		for range r.count(2) {
			command := r.uint()
			b.histories[command] = deferral.History(r.byte())
		}
	}
}
