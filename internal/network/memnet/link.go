package memnet

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// Link is what happens to the packets of one direction between two machines. The zero value delivers all of them at
// once.
type Link struct {
	// Cut delivers nothing.
	Cut bool
	// Delay delays each packet, and Jitter is the maximum of an added random delay. Packets stay in order.
	Delay, Jitter time.Duration
	// Loss is the share of packets that are lost, 0 to 1.
	Loss float64
	// Rate is the bandwidth in bytes per second; 0 is unlimited.
	Rate int
}

// and returns the link with the faults of both.
func (l Link) and(o Link) Link {
	l.Cut = l.Cut || o.Cut
	l.Delay += o.Delay
	l.Jitter += o.Jitter
	l.Loss = 1 - (1-l.Loss)*(1-o.Loss)
	slower := l.Rate == 0 || o.Rate < l.Rate
	if o.Rate > 0 && slower {
		l.Rate = o.Rate
	}
	return l
}

// Due returns when a packet that is sent now arrives. last is the arrival time of the previous packet.
func (l Link) Due(size int, now, last time.Time, rng *rand.Rand) time.Time {
	due := now.Add(l.Delay)
	if l.Jitter > 0 {
		due = due.Add(time.Duration(rng.Int64N(int64(l.Jitter))))
	}
	if due.Before(last) {
		due = last
	}
	if l.Rate > 0 {
		due = due.Add(time.Duration(size) * time.Second / time.Duration(l.Rate))
	}
	return due
}

// Fault applies Link to the packets from the machines in From to those in To.
type Fault struct {
	From, To []int
	Link     Link
}

// Faults are in force together, and add up.
type Faults []*Fault

// Link returns what the faults do to the packets from one machine to another.
func (fs Faults) Link(from, to int) (l Link) {
	for _, f := range fs {
		if from != to && slices.Contains(f.From, from) && slices.Contains(f.To, to) {
			l = l.and(f.Link)
		}
	}
	return l
}

// Break adds a fault, and returns a function that removes it.
func (n *Net) Break(f Fault) (heal func()) {
	n.change(func() { n.faults = append(n.faults, &f) })
	return func() {
		n.change(func() { n.faults = slices.DeleteFunc(n.faults, func(x *Fault) bool { return x == &f }) })
	}
}

// Partition cuts two groups of machines off from each other, and returns a function that connects them again.
func (n *Net) Partition(a, b []int) (heal func()) {
	there := n.Break(Fault{From: a, To: b, Link: Link{Cut: true}})
	back := n.Break(Fault{From: b, To: a, Link: Link{Cut: true}})
	return func() {
		there()
		back()
	}
}

// Link returns what the current faults do to the packets from one machine to another.
func (n *Net) Link(from, to int) Link {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.faults.Link(from, to)
}

// change edits the faults, and wakes the streams that wait for a cut to end.
func (n *Net) change(edit func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	edit()
	for between, r := range n.routes {
		r.mu.Lock()
		r.link = n.faults.Link(between[0], between[1])
		r.mu.Unlock()
	}
	for h := range n.hosts {
		for c := range h.open {
			if c, ok := c.(*conn); ok {
				c.in.wake()
				c.out.wake()
			}
		}
	}
}

// route returns one direction between two machines. The network's lock is held.
func (n *Net) route(from, to int) *route {
	between := [2]int{from, to}
	if n.routes[between] == nil {
		n.routes[between] = &route{link: n.faults.Link(from, to), rng: rand.New(rand.NewPCG(uint64(from), uint64(to)))}
	}
	return n.routes[between]
}

// route is one direction between two machines. All its streams and datagrams share its bandwidth.
type route struct {
	mu   sync.Mutex // guards what follows
	link Link
	rng  *rand.Rand
	last time.Time // when the newest packet is due
}

func (r *route) cut() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.link.Cut
}

// send returns when a packet arrives, or the zero time if it arrives at once. lost says whether Link.Loss has hit the
// packet.
func (r *route) send(size int) (due time.Time, lost bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.link == (Link{}) {
		return time.Time{}, false
	}
	r.last = r.link.Due(size, time.Now(), r.last, r.rng)
	return r.last, r.link.Loss > 0 && r.rng.Float64() < r.link.Loss
}
