package netlab

import (
	"math/rand/v2"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/network/memnet"
)

// Link is what happens to the packets of one direction.
type Link = memnet.Link

// Fault applies a Link between hosts, which memnet calls machines.
type Fault = memnet.Fault

// queued bounds the delayed packets of one direction; further ones are dropped, as by a router's
// queue.
const queued = 4096

// late is a packet that is held back.
type late struct {
	due    time.Time
	packet []byte
}

// pipe is one direction between two hosts.
type pipe struct {
	deliver func(packet []byte)
	queue   chan late

	mu   sync.Mutex // guards what follows
	link Link
	rng  *rand.Rand
	last time.Time // when the newest packet of the queue is due
	lost int
}

func newPipe(seed1, seed2 uint64, deliver func([]byte)) *pipe {
	return &pipe{deliver: deliver, queue: make(chan late, queued), rng: rand.New(rand.NewPCG(seed1, seed2))}
}

// set changes the direction's faults. Packets already queued keep their due times.
func (p *pipe) set(l Link) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.link = l
}

// send delivers a packet, queues a copy of it, or drops it.
func (p *pipe) send(packet []byte, now time.Time) {
	due, ok := p.judge(len(packet), now)
	if !ok {
		return
	}
	if !due.After(now) {
		p.deliver(packet)
		return
	}
	select {
	case p.queue <- late{due, append([]byte(nil), packet...)}:
	default:
		p.lose()
	}
}

func (p *pipe) lose() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lost++
}

// judge returns when a packet is to be delivered, or false if it is lost.
func (p *pipe) judge(size int, now time.Time) (due time.Time, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	l := p.link
	if isLost(l, p.rng) {
		p.lost++
		return due, false
	}
	p.last = l.Due(size, now, p.last, p.rng)
	return p.last, true
}

// isLost decides whether a link loses the next packet.
func isLost(l Link, rng *rand.Rand) bool {
	if l.Cut {
		return true
	}
	return l.Loss > 0 && rng.Float64() < l.Loss
}

// run delivers the queued packets when they are due, until done is closed.
func (p *pipe) run(done <-chan struct{}) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case x := <-p.queue:
			timer.Reset(time.Until(x.due))
			select {
			case <-timer.C:
			case <-done:
				return
			}
			p.deliver(x.packet)
		case <-done:
			return
		}
	}
}

// losses is how many packets the direction has lost.
func (p *pipe) losses() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.lost
}
