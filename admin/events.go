package admin

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
)

// eventPage and eventPageBytes bound the entries that are read under one lock of the state.
// keepAlive is the interval of keep-alives on an idle stream.
const (
	eventPage      = 512
	eventPageBytes = 1 << 20
	keepAlive      = 15 * time.Second
)

// eventStream is a reader of a bot's journal.
type eventStream struct {
	q       *request
	bot     string
	next    uint64 // the position to read next
	kind    string // only this type, "" for all
	guild   discord.Snowflake
	follow  bool
	changed <-chan struct{}
}

// getEvents streams the journal as server-sent events whose ids are positions.
//
// Last-Event-ID: N resumes after N; ?from=N begins with N. Without either, the stream begins with the next
// event. With ?follow=0 it defaults to the oldest retained event instead, and stops at the journal's end.
func getEvents(q *request) error {
	st, err := q.eventStream()
	if err != nil {
		return err
	}
	h := q.w.Header()
	h.Set("Content-Type", "text/event-stream")
	h.Set("Cache-Control", "no-store")
	q.clearDeadlines()
	return st.run()
}

func (q *request) eventStream() (*eventStream, error) {
	bot, err := q.bot()
	if err != nil {
		return nil, err
	}
	query := q.URL.Query()
	e := &eventStream{q: q, bot: bot, kind: query.Get("type"), follow: query.Get("follow") != "0"}
	if g := query.Get("guild"); g != "" {
		if e.guild, err = discord.ParseSnowflake(g); err != nil {
			return nil, fmt.Errorf("%w: %w", errs.ErrBadRequest, err)
		}
	}
	if last := q.Header.Get("Last-Event-ID"); last != "" {
		n, err := strconv.ParseUint(last, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("%w: invalid Last-Event-ID %q: must be the numeric id of an event",
				errs.ErrBadRequest, last)
		}
		e.next = n + 1
	} else if query.Has("from") {
		if e.next, err = q.number("from"); err != nil {
			return nil, err
		}
		e.next = max(e.next, 1)
	}
	if err := q.viewBot(bot, e.begin); err != nil {
		return nil, err
	}
	return e, e.catchUp()
}

// catchUp waits until this node has the positions that the client has read. The client may have
// read them from a node that was ahead; starting at this node's end would send duplicates.
func (e *eventStream) catchUp() error {
	ahead := false
	look := func(b *fsm.Bot) { ahead = e.next > b.LastPos+1 }
	if err := e.q.viewBot(e.bot, look); err != nil || !ahead {
		return err
	}
	// Nodes only show committed events, so after Sync this node has them, unless the state was restored.
	return e.q.state.Sync(e.q.Context())
}

// begin chooses the start position if the request gave none.
func (e *eventStream) begin(b *fsm.Bot) {
	if e.next > 0 {
		return
	}
	if e.follow || b.RetainedFirst() == 0 {
		e.next = b.LastPos + 1
	} else {
		e.next = b.RetainedFirst()
	}
}

func (e *eventStream) run() error {
	e.q.headerSent = true
	beat := time.NewTicker(keepAlive)
	defer beat.Stop()
	// The first id gives the stream's position, so that a client that disconnects before the first
	// event misses nothing.
	if err := e.write(fmt.Appendf(nil, ": botnode events\nid: %d\n\n", e.next-1)); err != nil {
		return err
	}
	for {
		more, err := e.step()
		if err != nil {
			return err
		}
		if more {
			continue
		}
		if !e.follow {
			return nil
		}
		select {
		case <-e.changed:
		case <-beat.C:
			// An id without data moves the client's Last-Event-ID on, past
			// events that it didn't ask for.
			if err := e.write(fmt.Appendf(nil, "id: %d\n\n", e.next-1)); err != nil {
				return err
			}
		case <-e.q.Context().Done():
			return nil
		case <-e.q.shutdown.Done():
			return nil
		}
	}
}

// step sends at most a page of the available events and reports whether there are more.
func (e *eventStream) step() (bool, error) {
	var entries []*fsm.Entry
	var gap *api.Gap
	more := false
	e.changed = e.q.state.Changed() // before reading, so that no change is missed
	if err := e.q.viewBot(e.bot, func(b *fsm.Bot) { entries, gap, more = e.read(b) }); err != nil {
		return false, err
	}
	var out bytes.Buffer
	if gap != nil {
		data, _ := json.Marshal(gap) // plain fields
		fmt.Fprintf(&out, "id: %d\nevent: gap\ndata: %s\n\n", e.next-1, data)
	}
	for _, en := range entries {
		e.next = en.Pos + 1
		ofOtherType := e.kind != "" && e.kind != en.Type
		ofOtherGuild := e.guild != 0 && e.guild != en.Guild
		if ofOtherType || ofOtherGuild {
			continue
		}
		fmt.Fprintf(&out, "id: %d\ndata: %s\n\n", en.Pos, eventJSON(e.bot, en))
	}
	if out.Len() == 0 {
		return more, nil
	}
	return more, e.write(out.Bytes())
}

// read returns a page of the entries from e.next on, the gap before them, and whether there are more.
func (e *eventStream) read(b *fsm.Bot) (entries []*fsm.Entry, gap *api.Gap, more bool) {
	first := b.RetainedFirst()
	if first == 0 {
		first = b.LastPos + 1
	}
	switch {
	case e.next < first:
		gap = &api.Gap{From: e.next, To: first - 1, Reason: "behind the retention"}
		e.next = first
	case e.next > b.LastPos+1:
		// Positions only rise within a generation, so the state was restored.
		gap = &api.Gap{
			From: b.LastPos + 1, To: e.next - 1, Reason: "a backup was restored, " +
				"or the requested position is past the newest event",
		}
		e.next = b.LastPos + 1
	}
	size := 0
	for en := range b.RetainedFrom(e.next) {
		if len(entries) == eventPage || size >= eventPageBytes {
			return entries, gap, true
		}
		entries = append(entries, en)
		size += len(en.Raw)
	}
	return entries, gap, false
}

// eventJSON encodes an entry on one line. Data that isn't JSON becomes a string.
func eventJSON(bot string, en *fsm.Entry) []byte {
	ev := api.Event{
		Pos: en.Pos, Bot: bot, Shard: int(en.Shard.Index), Seq: en.S, Type: en.Type, AtMS: en.At, Data: en.Raw,
	}
	if en.Guild != 0 {
		ev.Guild = en.Guild.String()
	}
	var buf bytes.Buffer
	enc := json.NewEncoder(&buf)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(ev); err != nil {
		ev.Data, _ = json.Marshal(string(en.Raw)) // a string always marshals
		buf.Reset()
		_ = enc.Encode(ev) // as above
	}
	return bytes.TrimSpace(buf.Bytes())
}

func (e *eventStream) write(b []byte) error {
	e.q.extendDeadline()
	if _, err := e.q.w.Write(b); err != nil {
		return err
	}
	return e.q.flush()
}
