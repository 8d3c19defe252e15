package fsm

import (
	"bufio"
	"errors"
	"io"
	"slices"

	"github.com/botnode/botnode/cache"
)

// This file encodes consumers and their copies for commands, snapshots and the digest. Each decode method reads exactly
// the fields that its encode method writes, in the same order: that order is the stored format.

func (p *Progress) encode(w *writer) {
	w.uint(p.Read)
	w.uint(uint64(len(p.Open)))
	var last uint64
	for _, e := range p.Open {
		w.uint(e.Pos - last)
		w.uint(uint64(e.Deaths))
		w.bool(e.Answered)
		last = e.Pos
	}
}

func (p *Progress) decode(r *reader) {
	p.Read = r.uint()
	var last uint64
	for range r.count(3) {
		e := OpenEvent{Pos: last + r.uint(), Deaths: r.uint32(), Answered: r.bool()}
		if e.Pos <= last || e.Pos > p.Read {
			r.fail("a worker's unfinished events are out of order")
			return
		}
		p.Open = append(p.Open, e)
		last = e.Pos
	}
}

func (c *Counters) encode(w *writer) {
	for _, n := range c.fields() {
		w.uint(*n)
	}
}

func (c *Counters) decode(r *reader) {
	for _, n := range c.fields() {
		*n = r.uint()
	}
}

func (c *Copy) encodeOffer(w *writer) {
	w.uint(c.ID)
	w.ref(c.Node)
	w.uint(c.Supervisor)
	w.string(c.Where)
	w.bool(c.WantsStandby)
	w.bool(c.Exclusive)
}

func (c *Copy) decodeOffer(r *reader) {
	c.ID = r.uint()
	c.Node = r.ref()
	c.Supervisor = r.uint()
	c.Where = r.string()
	c.WantsStandby = r.bool()
	c.Exclusive = r.bool()
}

func (c *Copy) encode(w *writer) {
	c.encodeOffer(w)
	w.byte(byte(c.State))
	for _, flag := range []bool{c.Standby, c.Leaving, c.Crashed, c.Pinned} {
		w.bool(flag)
	}
	for _, n := range []uint64{c.Version, c.Intents, c.From, c.DrainLimit} {
		w.uint(n)
	}
	w.string(c.Placement)
	c.Counters.encode(w)
}

func (c *Copy) decode(r *reader) {
	c.decodeOffer(r)
	c.State = CopyState(r.byte())
	c.Standby = r.bool()
	c.Leaving = r.bool()
	c.Crashed = r.bool()
	c.Pinned = r.bool()
	c.Version = r.uint()
	c.Intents = r.uint()
	c.From = r.uint()
	c.DrainLimit = r.uint()
	c.Placement = r.string()
	c.Counters.decode(r)
}

func (c *Consumer) numbers() []*uint64 {
	return []*uint64{&c.Intents, &c.Version, &c.Started, &c.Failed, &c.Supervisor, &c.Crashes, &c.Lost}
}

func (c *Consumer) encode(w *writer) {
	w.string(c.Name)
	w.bool(c.Begun)
	w.string(c.Why)
	for _, n := range c.numbers() {
		w.uint(*n)
	}
	c.Progress.encode(w)
	c.Counters.encode(w)
	w.uint(uint64(len(c.Copies)))
	for i := range c.Copies {
		c.Copies[i].encode(w)
	}
}

func (c *Consumer) decode(r *reader) {
	c.Name = r.string()
	c.Begun = r.bool()
	c.Why = r.string()
	for _, n := range c.numbers() {
		*n = r.uint()
	}
	c.Progress.decode(r)
	c.Counters.decode(r)
	c.Copies = make([]Copy, r.count(20))
	for i := range c.Copies {
		c.Copies[i].decode(r)
	}
}

// botsWithConsumers returns the bots that have consumers, by name.
func (s *State) botsWithConsumers() []*Bot {
	return slices.DeleteFunc(sortedValues(s.bots), func(b *Bot) bool { return len(b.consumers.byName) == 0 })
}

func (s *State) encodeConsumers(w *writer) {
	for _, b := range s.botsWithConsumers() {
		w.string(b.Name)
		w.uint(uint64(len(b.consumers.byName)))
		for _, c := range sortedValues(b.consumers.byName) {
			c.encode(w)
		}
		w.uint(uint64(len(b.consumers.checkpoints)))
		for _, cp := range b.consumers.checkpoints {
			w.uint(cp.pos)
			w.int(cp.at)
			w.int(cp.bytes)
		}
	}
}

func (s *State) decodeConsumers(r *reader) {
	for len(r.b) > 0 && r.err == nil {
		b := s.bots[r.string()]
		if b == nil || len(b.consumers.byName) > 0 {
			r.fail("a worker's saved progress refers to an unknown or duplicate bot")
			return
		}
		cs := &b.consumers
		begun := false
		for range r.count(16) {
			c := new(Consumer)
			c.decode(r)
			cs.byName[c.Name] = c
			begun = begun || c.Begun
		}
		cs.indexWorker()
		for range r.count(3) {
			// The bot's cache, which is still empty, is a placeholder until loader.checkpoints reads the real one.
			cp := checkpoint{pos: r.uint(), at: r.int(), bytes: r.int(), frozen: b.cache.FreezeWithoutMessages()}
			cs.checkpoints = append(cs.checkpoints, cp)
		}
		if begun != (len(cs.checkpoints) > 0) {
			r.fail("a worker's saved progress doesn't match the cache state saved with it")
		}
	}
}

// frozenCaches returns the bot's present cache, followed by the caches of its checkpoints from the newest to the
// oldest. It returns nil if the bot has no checkpoints.
func (b *Bot) frozenCaches() []*cache.Cache {
	if len(b.consumers.checkpoints) == 0 {
		return nil
	}
	caches := []*cache.Cache{b.cache.FreezeWithoutMessages()}
	for _, cp := range slices.Backward(b.consumers.checkpoints) {
		caches = append(caches, cp.frozen)
	}
	return caches
}

// writeCheckpoints writes the bot's checkpoints to a snapshot, each as its difference from the next newer cache.
func (b *botCapture) writeCheckpoints(w *sectionWriter) {
	if len(b.frozen) == 0 {
		return
	}
	w.section(sectionCheckpoints)
	w.chunk([]byte(b.name))
	for i, c := range b.frozen[1:] {
		if err := c.WriteDiff(chunkWriter{w}, b.frozen[i]); err != nil && w.err == nil {
			w.err = err
		}
	}
	w.end()
}

// checkpoints reads the checkpoints of one bot from a snapshot. The bot's present cache must have been read before.
func (l *loader) checkpoints() {
	b := l.s.bots[string(l.chunk())]
	if b == nil || l.err != nil {
		l.fail("the cache state saved for workers refers to an unknown bot")
		return
	}
	in := bufio.NewReaderSize(&chunkReader{r: &l.sectionReader}, 64<<10)
	later := b.cache.FreezeWithoutMessages()
	for i := len(b.consumers.checkpoints) - 1; i >= 0; i-- {
		var err error
		if later, err = cache.ReadDiff(in, later); err != nil {
			l.fail("checkpoints: " + err.Error())
			return
		}
		b.consumers.checkpoints[i].frozen = later
	}
	if _, err := in.ReadByte(); !errors.Is(err, io.EOF) {
		l.fail("unexpected bytes after the cache state saved for workers")
	}
}
