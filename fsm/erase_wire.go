package fsm

import "github.com/botnode/botnode/cache"

// This file encodes erasures, which are orders to forget a user or a guild, and the progress of the scans that carry
// them out. The order of the fields is the stored format.

func (s Subject) encode(w *writer) {
	w.uint(uint64(s.User))
	w.uint(uint64(s.Guild))
}

func decodeSubject(r *reader) Subject { return Subject{User: snowflake(r), Guild: snowflake(r)} }

func (s *State) anyErasure() bool {
	for _, b := range s.bots {
		if len(b.scans) > 0 || b.ScansEnded > 0 {
			return true
		}
	}
	return s.erasures.last > 0
}

func (s *State) encodeErasures(w *writer) {
	x := &s.erasures
	w.uint(x.last)
	w.uint(uint64(len(x.list)))
	for _, e := range x.list {
		w.uint(e.N)
		e.encode(w)
		w.uint(e.Events)
		w.uint(e.DeadLetters)
		w.uint(e.Messages)
	}
	w.uint(uint64(len(x.through)))
	for _, node := range sortedNames(x.through) {
		w.string(node)
		w.uint(x.through[node])
	}
	for _, b := range sortedValues(s.bots) {
		w.uint(b.ScansEnded)
		w.uint(uint64(len(b.scans)))
		for i := range b.scans {
			b.scans[i].encode(w)
		}
	}
}

func (s *State) decodeErasures(r *reader) {
	x := &s.erasures
	x.last = r.uint()
	for range r.count(6) {
		x.list = append(x.list, Erasure{
			N: r.uint(), Subject: decodeSubject(r), Events: r.uint(), DeadLetters: r.uint(), Messages: r.uint(),
		})
	}
	for range r.count(2) {
		node := r.string()
		x.through[node] = r.uint()
	}
	for _, b := range sortedValues(s.bots) {
		b.ScansEnded = r.uint()
		for range r.count(10) {
			b.scans = append(b.scans, decodeScan(r))
		}
	}
}

func (sc *scan) encode(w *writer) {
	w.uint(sc.n)
	sc.Subject.encode(w)
	w.int(sc.before)
	w.byte(sc.stage)
	w.uint(uint64(sc.message.Group))
	w.uint(uint64(sc.message.ID))
	w.uint(sc.pos)
	w.uint(sc.end)
	w.string(sc.key)
}

func decodeScan(r *reader) scan {
	return scan{
		n: r.uint(), Subject: decodeSubject(r), before: r.int(), stage: r.byte(),
		message: cache.Ref{Group: snowflake(r), ID: snowflake(r)}, pos: r.uint(), end: r.uint(), key: r.string(),
	}
}
