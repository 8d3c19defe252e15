package fsm

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/klauspost/compress/s2"

	"github.com/botnode/botnode/discord"
)

const (
	ann = 7007
	bob = 8008
	day = 24 * 60 * 60 * 1000
)

// erasing is a bench with cached messages, in the guilds 40 and 80, whose channels are 41 and 81.
type erasing struct {
	*bench
	now int64
}

func newErasing(t *testing.T) *erasing {
	t.Helper()
	b := &erasing{bench: setup(t), now: discord.Snowflake(0).Time().UnixMilli() + 100*day}
	b.must(
		&Rules{N: KnownRules},
		&Configure{Bot: testBot, Rev: 1, Config: []byte(`{"intents":513,"caches":{"messages":{"mode":"on"}}}`)},
		&Interests{Bot: testBot, Rev: 1, List: []Interest{
			{Type: "MESSAGE_CREATE", Handlers: []string{"log"}}, {Type: "MESSAGE_UPDATE", Handlers: []string{"log"}},
			{Type: "MESSAGE_DELETE", Handlers: []string{"log"}}, {Type: "INTERACTION_CREATE"},
			{Type: "MESSAGE_DELETE_BULK", Handlers: []string{"log"}}, {Type: "GUILD_MEMBER_UPDATE"},
		}},
	)
	for _, guild := range []discord.Snowflake{40, 80} {
		b.send("GUILD_CREATE", guild, `{"id":"%d","channels":[{"id":"%d"}]}`, guild, guild+1)
	}
	return b
}

// send commits an event, and returns its position.
func (b *erasing) send(kind string, guild discord.Snowflake, format string, args ...any) uint64 {
	b.t.Helper()
	c := b.shard(shard0).C
	batch := events(1, c, Event{S: c + 1, Type: kind, Guild: guild, Raw: fmt.Appendf(nil, format, args...)})
	batch.At = b.now
	b.must(batch)
	return b.bot().LastPos
}

// id returns the id of today's n-th message.
func (b *erasing) id(n int) int64 {
	return (b.now-discord.Snowflake(0).Time().UnixMilli())<<22 + int64(n)
}

// text returns today's n-th message, with more fields.
func (b *erasing) text(n int, guild discord.Snowflake, author int, content, more string) string {
	return fmt.Sprintf(`{"id":"%d","channel_id":"%d","guild_id":"%d","author":{"id":"%d"},"content":%q%s}`,
		b.id(n), guild+1, guild, author, content, more)
}

func (b *erasing) say(n int, guild discord.Snowflake, author int, content, more string) uint64 {
	return b.send("MESSAGE_CREATE", guild, "%s", b.text(n, guild, author, content, more))
}

func (b *erasing) finish() {
	for _, e := range b.pending() {
		b.must(done(e.Pos, "log", joe))
	}
}

func (b *erasing) kill(pos uint64, err string) {
	failed := []HandlerError{{Handler: "log", Err: err, Limit: 1}}
	b.must(&Fail{Bot: testBot, Shard: shard0, Pos: pos, Runner: joe, Failed: failed})
}

// sweep ends the scans in steps of two objects, with a restore after each. It returns the number of steps.
func (b *erasing) sweep() (steps int) {
	b.t.Helper()
	for ; b.bot().Sweeping(); steps++ {
		b.must(&Sweep{Bot: testBot, Step: b.bot().Sweeps, Most: 2})
		if err := b.Restore(bytes.NewReader(b.snapshot())); err != nil {
			b.t.Fatal(err)
		}
		b.seen.Applied(0, Changes{Added: b.pending()})
	}
	return steps
}

// holds checks which of the words are anywhere in the state.
func (b *erasing) holds(want bool, words ...string) {
	b.t.Helper()
	plain, err := io.ReadAll(s2.NewReader(bytes.NewReader(b.snapshot()[len(snapshotMagic)+1:])))
	if err != nil {
		b.t.Fatal(err)
	}
	for _, word := range words {
		if bytes.Contains(plain, []byte(word)) != want {
			b.t.Errorf("the state has %q: %v", word, !want)
		}
	}
}

func TestEraseUser(t *testing.T) {
	b := newErasing(t)
	own := b.say(1, 40, ann, "ann-plain", "")
	b.say(2, 40, bob, "bob-reply", `,"referenced_message":`+b.text(90, 40, ann, "ann-quoted", ""))
	b.send("INTERACTION_CREATE", 40, `{"member":{"user":{"id":"%d"}},"data":{"value":"ann-option"}}`, ann)
	b.send("INTERACTION_CREATE", 40, `{"member":{"user":{"id":"%d"}},"data":{"name":"bob-menu",`+
		`"resolved":{"messages":{"1":%s}}}}`, bob, b.text(91, 40, ann, "ann-resolved", ""))
	b.send("GUILD_MEMBER_UPDATE", 80, `{"user":{"id":"%d"},"nick":"ann-nick"}`, ann)
	b.say(3, 40, ann, "ann-edited", "")
	b.send("MESSAGE_UPDATE", 40, `{"id":"%d","channel_id":"41","content":"ann-partial"}`, b.id(3))
	b.send("MESSAGE_DELETE", 40, `{"id":"%d","channel_id":"41"}`, b.id(3))
	b.say(4, 80, ann, "ann-bulk", "")
	b.say(5, 80, bob, "bob-bulk", "")
	b.send("MESSAGE_DELETE_BULK", 80, `{"ids":["%d","%d"],"channel_id":"81"}`, b.id(4), b.id(5))
	b.kill(b.say(6, 40, ann, "ann-dead", ""), "ann-error")
	quote := `,"referenced_message":` + b.text(92, 40, ann, "ann-dead-quote", "")
	b.kill(b.say(7, 40, bob, "bob-dead", quote), RefusedMark+"ann-quote-error")
	answer := b.text(8, 40, 9, "bot-answer", `,"referenced_message":`+b.text(93, 40, ann, "ann-answered", ""))
	b.must(&RememberAnswers{Bot: testBot, Now: b.now, Answers: []Answer{{Name: "n", Status: 200, Body: []byte(answer)}}})
	b.write(1, TimelinePrefix+"w", `{"code":"kept-code","error":"ann-warning"}`)
	b.finish()
	b.say(9, 40, ann, "ann-pending", "")
	gone := strings.Fields("ann-plain ann-quoted ann-option ann-resolved ann-nick ann-edited ann-partial ann-bulk " +
		"ann-dead ann-error ann-dead-quote ann-quote-error ann-answered ann-warning")
	b.holds(true, gone...)
	first, last := b.bot().RetainedFirst(), b.bot().LastPos

	erase := &Erase{N: 1, Subject: Subject{User: ann}}
	b.must(erase)
	if r := b.do(&Erased{Node: "joe", N: 1})[0]; r.Code != Refused {
		t.Errorf("a node is done before the scan: %v", r.Code)
	}
	if steps := b.sweep(); steps < 10 {
		t.Errorf("%d steps of two objects", steps)
	}
	b.holds(false, gone...)
	b.holds(true, "bob-reply", "bob-menu", "bob-bulk", "bob-dead", "bot-answer", "kept-code", "ann-pending")
	for e := range b.bot().RetainedFrom(0) {
		valid := json.Valid(e.Raw) && (e.Before == nil || json.Valid(e.Before))
		if e.Pos != first || !valid || e.Pos == own && !e.Blanked() {
			t.Errorf("entry %d at %d: %s, before %s", e.Pos, first, e.Raw, e.Before)
		}
		first++
	}
	refused, _ := b.bot().RefusedLetters()
	if left := b.bot().Holdings().EventsOf(erase.Subject); first != last+1 || left != 1 || refused != 1 {
		t.Errorf("entries up to %d of %d; %d events left; %d refused letters", first-1, last, left, refused)
	}
	if got := b.state.Erasures()[0]; got.DeadLetters != 2 || got.Messages != 5 {
		t.Errorf("counts: %+v", got)
	}

	b.finish()
	b.say(10, 40, bob, "bob-later", "")
	if r := b.do(erase)[0]; r.Code != Conflict || b.bot().Sweeping() {
		t.Errorf("a late repeat: %v", r.Code)
	}
	b.must(&Erased{Node: "joe", N: 1}, &Erased{N: 1})
	if got := b.state.Erasures()[0]; got.User != 0 || b.state.ErasedBy("new") != 1 {
		t.Errorf("after all nodes are done: %+v", got)
	}
}

func TestEraseGuild(t *testing.T) {
	b := newErasing(t)
	b.say(1, 40, ann, "in-forty", "")
	b.say(2, 80, ann, "in-eighty", "")
	b.kill(b.say(3, 40, bob, "dead-forty", ""), "boom")
	self := b.send("GUILD_MEMBER_UPDATE", 40, `{"user":{"id":"9"}}`)
	body := `{"id":"5","channel_id":"41","author":{"id":"9"},"content":"sent-forty"}`
	b.must(&RememberAnswers{Bot: testBot, Now: b.now, Answers: []Answer{{Name: "n", Status: 200, Body: []byte(body)}}})
	b.finish()
	b.must(&Erase{N: 1, Subject: Subject{Guild: 40}})
	b.sweep()
	b.holds(false, "in-forty", "dead-forty", "sent-forty")
	b.holds(true, "in-eighty")
	if e, _ := b.bot().journal.retained.Get(self); e.Blanked() {
		t.Error("an event is blanked whose payload decides which sessions count it")
	}
}

func TestEraseLeavesWhatWaitsForAWorker(t *testing.T) {
	b := newErasing(t)
	b.say(1, 40, ann, "in-checkpoint", "")
	b.must(offer(1, joe), identify(1), raise(1, CopyReady))
	finished := b.say(2, 40, ann, "worker-finished", "")
	b.say(3, 40, ann, "worker-waits", "")
	b.finish()
	b.must(ack(1, finished), &Erase{N: 1, Subject: Subject{User: ann}})
	b.sweep()
	b.holds(false, "in-checkpoint", "worker-finished")
	b.holds(true, "worker-waits")
	if left := b.bot().Holdings().EventsOf(Subject{User: ann}); left != 1 {
		t.Errorf("%d events are left", left)
	}

	b.must(&ExpireEvents{Bot: testBot, Before: b.now + 1})
	b.sweep()
	b.holds(false, "worker-waits")
	if w := b.worker(); w.Lost != 1 || !b.bot().HasFrom(w.Watermark()+1) {
		t.Errorf("the worker after its event has expired: %+v", w)
	}
}

func TestExpireEvents(t *testing.T) {
	b := newErasing(t)
	b.say(1, 40, ann, "old-plain", "")
	b.say(2, 40, ann, "old-deleted", "")
	deleted := b.id(2)
	b.kill(b.say(3, 40, ann, "old-dead", ""), "boom")
	b.finish()
	b.say(4, 40, ann, "old-pending", "")
	b.now += day
	cutoff := b.now
	kept := b.send("MESSAGE_DELETE", 40, `{"id":"%d","channel_id":"41"}`, deleted)
	b.kill(b.say(5, 40, ann, "new-dead", ""), "boom")
	b.must(done(kept, "log", joe))
	b.must(&RememberAnswers{Bot: testBot, Now: cutoff - 1, Answers: []Answer{{Name: "n", Body: []byte("old-answer")}}})
	if h := b.bot().Holdings(); h.HasBefore(cutoff-day) || !h.HasBefore(cutoff) || len(h.LettersBefore(cutoff)) != 1 {
		t.Error("what is due is judged wrongly")
	}
	b.must(&ExpireEvents{Bot: testBot, Before: cutoff})
	b.sweep()
	b.holds(false, "old-plain", "old-deleted", "old-dead", "old-answer")
	b.holds(true, "old-pending", "new-dead")
	if b.bot().RetainedFirst() != kept || b.bot().Holdings().HasBefore(cutoff) {
		t.Errorf("the journal begins at %d, not %d, or something is still due", b.bot().RetainedFirst(), kept)
	}

	b.must(&Configure{Bot: testBot, Rev: 2, Config: []byte(`{"retain_ms":-1}`)})
	if r := b.do(&ExpireEvents{Bot: testBot, Before: cutoff + day})[0]; r.Code != Old {
		t.Errorf("an expiry that comes after the bound was switched off: %v", r.Code)
	}
}
