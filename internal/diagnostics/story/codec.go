package story

import (
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/base/varint"
	"github.com/botnode/botnode/internal/events/origin"
)

// maxText bounds each text of a record, in bytes.
const maxText = 4 << 10

// encoder appends the fields of a record. Times are stored as their distance from the event's.
type encoder struct {
	b    []byte
	base int64
}

func (e *encoder) uint(v uint64) { e.b = binary.AppendUvarint(e.b, v) }

func (e *encoder) int(v int) { e.uint(uint64(v)) }

// fixed appends v as 8 bytes, the high bytes first. Neighbouring records mostly share the high bytes, so these compress
// well.
func (e *encoder) fixed(v uint64) { e.b = binary.BigEndian.AppendUint64(e.b, v) }

func (e *encoder) bool(v bool) {
	if v {
		e.uint(1)
	} else {
		e.uint(0)
	}
}

func (e *encoder) text(s string) {
	if len(s) > maxText {
		s = strings.ToValidUTF8(s[:maxText], "")
	}
	e.int(len(s))
	e.b = append(e.b, s...)
}

func (e *encoder) time(t time.Time) {
	e.bool(!t.IsZero())
	if !t.IsZero() {
		e.uint(uint64(t.UnixNano() - e.base))
	}
}

// head appends what parseHead reads.
func (e *encoder) head(ev *Event) {
	if !ev.At.IsZero() {
		e.base = ev.At.UnixNano()
	}
	e.fixed(uint64(e.base))
	for _, id := range [...]discord.Snowflake{ev.Guild, ev.Channel, ev.User, ev.Message} {
		e.fixed(uint64(id))
	}
	e.fixed(ev.Pos)
	e.text(ev.Bot)
	e.text(ev.Name)
}

// appendRecord appends a record's encoding. Fields that seldom differ stand together, which compresses best.
func appendRecord(dst []byte, r *Record) []byte {
	e := encoder{b: dst}
	e.head(&r.Event)
	e.text(r.Node)
	e.text(r.Version)
	e.text(r.Event.Type)
	e.text(string(r.Event.Kind))
	e.uint(r.Event.Generation)
	e.int(r.Event.Shard)
	e.text(r.Event.Session)
	e.uint(uint64(r.Event.Seq))
	e.text(r.Event.Text)
	e.bool(r.Arrival != nil)
	if r.Arrival != nil {
		e.arrival(r.Arrival)
	}
	e.int(len(r.Runs))
	for i := range r.Runs {
		e.run(&r.Runs[i])
	}
	e.additions(r.Runs)
	return e.b
}

// Encode returns the record as a store has it.
func (r *Record) Encode() []byte { return appendRecord(nil, r) }

// Decode reverses Encode.
func Decode(b []byte) (r Record, ok bool) { return decodeRecord(b) }

// additions appends the fields that were added to the format later: each run's release, then each request's invalid
// field, then each run's caught errors, then each run's part, and then each run's NoAddon. They come last in a record,
// because older versions stop reading before them. Those at the end that are all empty are left out.
func (e *encoder) additions(runs []Run) {
	noAddon := slices.ContainsFunc(runs, func(r Run) bool { return r.NoAddon })
	parts := noAddon || slices.ContainsFunc(runs, func(r Run) bool { return r.Part != "" })
	caught := parts || slices.ContainsFunc(runs, func(r Run) bool { return len(r.Caught) > 0 })
	fields := caught || slices.ContainsFunc(runs, func(r Run) bool {
		return slices.ContainsFunc(r.Requests, func(q Request) bool { return q.Field != "" })
	})
	if !fields && !slices.ContainsFunc(runs, func(r Run) bool { return r.Release != 0 || r.Commit != "" }) {
		return
	}
	for i := range runs {
		e.uint(runs[i].Release)
		e.text(runs[i].Commit)
	}
	if fields {
		eachRequest(runs, func(q *Request) { e.text(q.Field) })
	}
	if caught {
		for i := range runs {
			e.caught(runs[i].Caught)
		}
	}
	if parts {
		for i := range runs {
			e.text(runs[i].Part)
		}
	}
	if noAddon {
		for i := range runs {
			e.bool(runs[i].NoAddon)
		}
	}
}

func (e *encoder) caught(all []CaughtError) {
	e.int(len(all))
	for _, c := range all {
		e.time(c.At)
		e.text(c.Text)
	}
}

func eachRequest(runs []Run, f func(*Request)) {
	for i := range runs {
		for j := range runs[i].Requests {
			f(&runs[i].Requests[j])
		}
	}
}

func (e *encoder) arrival(a *Arrival) {
	e.int(len(a.Wanted))
	for _, name := range a.Wanted {
		e.text(name)
	}
	e.int(len(a.Skipped))
	for _, s := range a.Skipped {
		e.text(s.Handler)
		e.text(string(s.Reason))
	}
	e.bool(a.NoContent)
}

func (e *encoder) run(r *Run) {
	e.text(r.Handler)
	e.int(r.Attempt)
	e.text(string(r.End))
	e.text(r.Err)
	e.text(r.ErrorID)
	e.int(r.Writes)
	e.bool(r.Final)
	e.text(string(r.WaitsFor))
	e.uint(r.Behind)
	e.int(r.Omitted)
	e.int(len(r.Timers))
	for _, t := range r.Timers {
		e.text(t.Name)
		e.time(t.Due)
	}
	e.time(r.Began)
	e.uint(uint64(r.Took))
	e.int(len(r.Requests))
	for i := range r.Requests {
		e.request(&r.Requests[i])
	}
}

func (e *encoder) request(r *Request) {
	e.text(r.Method)
	e.text(r.Route)
	e.int(r.Status)
	e.int(r.Code)
	e.text(r.Err)
	e.bool(r.Answer)
	e.bool(r.Deferral)
	e.bool(r.Remembered)
	e.uint(uint64(r.Waited))
	e.fixed(uint64(r.Channel))
	e.time(r.Began)
	e.uint(uint64(r.Took))
}

// decoder reads what encoder has written.
type decoder struct {
	varint.Reader
	base int64
}

func (d *decoder) uint() uint64 { return d.Uint(64) }

func (d *decoder) int() int { return int(d.uint()) }

func (d *decoder) bool() bool { return d.Uint(1) == 1 }

// bytes returns the next n bytes, without copying them.
func (d *decoder) bytes(n uint64) []byte {
	if n > uint64(len(d.Rest)) {
		d.Bad = true
		d.Rest = nil
		return nil
	}
	b := d.Rest[:n]
	d.Rest = d.Rest[n:]
	return b
}

func (d *decoder) fixed() uint64 {
	if b := d.bytes(8); b != nil {
		return binary.BigEndian.Uint64(b)
	}
	return 0
}

func (d *decoder) id() discord.Snowflake { return discord.Snowflake(d.fixed()) }

func (d *decoder) time() time.Time {
	if !d.bool() {
		return time.Time{}
	}
	return time.Unix(0, d.base+int64(d.uint()))
}

// list reads a count and its items. It grows with what is read, so a wrong count allocates nothing.
func list[T any](d *decoder, item func() T) (items []T) {
	for n := d.uint(); n > 0 && !d.Bad; n-- {
		items = append(items, item())
	}
	return items
}

// decodeRecord reverses appendRecord. It ignores bytes at the end, where a later version may add fields.
func decodeRecord(b []byte) (r Record, ok bool) {
	d := &decoder{Reader: varint.Reader{Rest: b}}
	ev := &r.Event
	d.base = int64(d.fixed())
	if d.base != 0 {
		ev.At = time.Unix(0, d.base)
	}
	ev.Guild = d.id()
	ev.Channel = d.id()
	ev.User = d.id()
	ev.Message = d.id()
	ev.Pos = d.fixed()
	ev.Bot = d.Text()
	ev.Name = d.Text()
	r.Node = d.Text()
	r.Version = d.Text()
	ev.Type = d.Text()
	ev.Kind = origin.Kind(d.Text())
	ev.Generation = d.uint()
	ev.Shard = d.int()
	ev.Session = d.Text()
	ev.Seq = int64(d.uint())
	ev.Text = d.Text()
	if d.bool() {
		r.Arrival = &Arrival{Wanted: list(d, d.Text), Skipped: list(d, d.skip), NoContent: d.bool()}
	}
	r.Runs = list(d, d.run)
	if len(d.Rest) > 0 {
		for i := range r.Runs {
			r.Runs[i].Release = d.uint()
			r.Runs[i].Commit = d.Text()
		}
	}
	if len(d.Rest) > 0 {
		eachRequest(r.Runs, func(q *Request) { q.Field = d.Text() })
	}
	if len(d.Rest) > 0 {
		for i := range r.Runs {
			r.Runs[i].Caught = list(d, d.caught)
		}
	}
	if len(d.Rest) > 0 {
		for i := range r.Runs {
			r.Runs[i].Part = d.Text()
		}
	}
	if len(d.Rest) > 0 {
		for i := range r.Runs {
			r.Runs[i].NoAddon = d.bool()
		}
	}
	return r, !d.Bad
}

func (d *decoder) caught() CaughtError { return CaughtError{At: d.time(), Text: d.Text()} }

func (d *decoder) skip() Skip { return Skip{Handler: d.Text(), Reason: Reason(d.Text())} }

func (d *decoder) timer() Timer { return Timer{Name: d.Text(), Due: d.time()} }

func (d *decoder) run() Run {
	return Run{
		Handler: d.Text(), Attempt: d.int(), End: End(d.Text()), Err: d.Text(), ErrorID: d.Text(), Writes: d.int(),
		Final: d.bool(), WaitsFor: Wait(d.Text()), Behind: d.uint(), Omitted: d.int(),
		Timers: list(d, d.timer), Began: d.time(), Took: time.Duration(d.uint()), Requests: list(d, d.request),
	}
}

func (d *decoder) request() Request {
	return Request{
		Method: d.Text(), Route: d.Text(), Status: d.int(), Code: d.int(), Err: d.Text(), Answer: d.bool(),
		Deferral: d.bool(), Remembered: d.bool(), Waited: time.Duration(d.uint()), Channel: d.id(),
		Began: d.time(), Took: time.Duration(d.uint()),
	}
}
