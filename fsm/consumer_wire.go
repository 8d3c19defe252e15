package fsm

import (
	"bufio"
	"errors"
	"io"
	"slices"

	"github.com/botnode/botnode/cache"
)

// This file encodes consumers and their copies for commands, snapshots and the digest.

func (p *Progress) wire(x codec) {
	x.uint(&p.Read)
	var last uint64
	for e := range x.list(&p.Open, 3) {
		x.uintAfter(&e.Pos, last)
		x.uint(&e.Deaths)
		x.bool(&e.Answered)
		x.require(last < e.Pos && e.Pos <= p.Read, "a worker's unfinished events are out of order")
		last = e.Pos
	}
}

func (c *Counters) wire(x codec) {
	for _, n := range c.fields() {
		x.uint(n)
	}
}

func (c *Copy) wireOffer(x codec) {
	x.uint(&c.ID)
	x.ref(&c.Node)
	x.uint(&c.Supervisor)
	x.string(&c.Where)
	x.bool(&c.WantsStandby)
	x.bool(&c.Exclusive)
}

func (c *Copy) wire(x codec) {
	c.wireOffer(x)
	x.byte(&c.State)
	x.bool(&c.Standby)
	x.bool(&c.Leaving)
	x.bool(&c.Crashed)
	x.bool(&c.Pinned)
	x.uint(&c.Version)
	x.uint(&c.Intents)
	x.uint(&c.From)
	x.uint(&c.DrainLimit)
	x.string(&c.Placement)
	c.Counters.wire(x)
}

func (c *Consumer) wire(x codec) {
	x.string(&c.Name)
	x.bool(&c.Begun)
	x.string(&c.Why)
	x.uint(&c.Intents)
	x.uint(&c.Version)
	x.uint(&c.Started)
	x.uint(&c.Failed)
	x.uint(&c.Supervisor)
	x.uint(&c.Crashes)
	x.uint(&c.Lost)
	c.Progress.wire(x)
	c.Counters.wire(x)
	for cp := range x.list(&c.Copies, 20) {
		cp.wire(x)
	}
}

// botsWithConsumers returns the bots that have consumers, by name.
func (s *State) botsWithConsumers() []*Bot {
	return slices.DeleteFunc(sortedValues(s.bots), func(b *Bot) bool { return len(b.consumers.byName) == 0 })
}

func (s *State) wireConsumers(x codec) {
	const fault = "a worker's saved progress refers to an unknown or duplicate bot"
	for b := range x.bots(s, x.uncounted(s.botsWithConsumers()), fault) {
		x.require(len(b.consumers.byName) == 0, fault)
		b.wireConsumers(x)
	}
}

func (b *Bot) wireConsumers(x codec) {
	cs := &b.consumers
	begun := false
	for c := range x.counted(sortedValues(cs.byName), 16) {
		c = x.orNew(c)
		c.wire(x)
		x.put(cs.byName, c.Name, c)
		begun = begun || c.Begun
	}
	if x.isReading() {
		cs.indexWorker()
	}
	for cp := range x.list(&cs.checkpoints, 3) {
		x.uint(&cp.pos)
		x.int(&cp.at)
		x.int(&cp.bytes)
		if x.isReading() {
			// The bot's cache, which is still empty, is a placeholder until loader.checkpoints reads the real one.
			cp.frozen = b.cache.FreezeWithoutMessages()
		}
	}
	hasCheckpoints := len(cs.checkpoints) > 0
	x.require(begun == hasCheckpoints, "a worker's saved progress doesn't match the cache state saved with it")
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
