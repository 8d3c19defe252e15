package shard

import (
	"sync"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// ackBatch collects acknowledgements, which tell the cluster that a handler has finished an entry of the journal. It
// takes those of runs that have neither read nor written the key-value store, for as long as more runs wait in the run
// queue. The handlers of one entry then share one command, so every node has fewer commands to decode and apply.
type ackBatch struct {
	mu    sync.Mutex // guards what follows
	acks  []entryAck
	index map[*fsm.Entry]int // the position in acks of each entry
}

// entryAck names the handlers that have finished an entry.
type entryAck struct {
	entry      *fsm.Entry
	generation uint64
	handlers   []string
}

func (p *ackBatch) add(t *protocol.Run, generation uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	i, ok := p.index[t.Entry]
	if !ok || p.acks[i].generation != generation {
		if p.index == nil {
			p.index = make(map[*fsm.Entry]int)
		}
		i = len(p.acks)
		p.index[t.Entry] = i
		p.acks = append(p.acks, entryAck{t.Entry, generation, make([]string, 0, len(t.Entry.Handlers))})
	}
	p.acks[i].handlers = append(p.acks[i].handlers, t.Handler)
}

func (p *ackBatch) take() []entryAck {
	p.mu.Lock()
	defer p.mu.Unlock()
	acks := p.acks
	p.acks = nil
	clear(p.index)
	return acks
}

// proposeAcks proposes the acknowledgements that queueAck has collected.
func (d *dispatcher) proposeAcks() {
	acks := d.acks.take()
	if len(acks) == 0 {
		return
	}
	awaited := false
	for _, a := range acks {
		e := a.entry
		if len(a.handlers) > 0 {
			d.acknowledgeLater(protocol.EntryKey{Bot: e.Bot, Pos: e.Pos}, a.generation, &fsm.Done{
				Bot: e.Bot, Shard: e.Shard, Pos: e.Pos, Runner: d.m.o.Self,
				Handler: a.handlers[0], Also: a.handlers[1:],
			})
		}
		awaited = awaited || d.m.ackAwaited(e)
	}
	if awaited {
		d.m.flushDeferred()
	}
}
