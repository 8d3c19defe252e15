package sim

import (
	"errors"
	"io"
	"net"
	"sync"
	"time"
)

// relay simulates a distant server: it forwards TCP and delays each direction by half a round trip.
type relay struct {
	trip   time.Duration
	to     string
	mu     sync.Mutex // guards conns
	conns  map[net.Conn]struct{}
	closed bool
	wg     sync.WaitGroup
}

// newRelay forwards the connections of a listener to the address to. To stop it, close the listener
// and then call close.
func newRelay(from net.Listener, to string, trip time.Duration) *relay {
	r := &relay{trip: trip, to: to, conns: make(map[net.Conn]struct{})}
	r.wg.Go(func() {
		for {
			near, err := from.Accept()
			if err != nil {
				return
			}
			r.wg.Go(func() { r.join(near) })
		}
	})
	return r
}

func (r *relay) close() {
	r.mu.Lock()
	r.closed = true
	for c := range r.conns {
		_ = c.Close()
	}
	r.mu.Unlock()
	r.wg.Wait()
}

// keep registers a connection for close. It returns false if the relay is already closed.
func (r *relay) keep(c net.Conn) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.closed {
		r.conns[c] = struct{}{}
	}
	return !r.closed
}

func (r *relay) forget(c net.Conn) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.conns, c)
	_ = c.Close()
}

func (r *relay) join(near net.Conn) {
	defer r.forget(near)
	far, err := net.Dial("tcp", r.to)
	if err != nil {
		return
	}
	defer r.forget(far)
	if !r.keep(near) || !r.keep(far) {
		return
	}
	var both sync.WaitGroup
	// The kernel accepted at once, so add the handshake's round trip.
	both.Go(func() { r.carry(far, near, r.trip) })
	both.Go(func() { r.carry(near, far, 0) })
	both.Wait()
}

// parcel is one read in flight: data, or the end of the connection.
type parcel struct {
	due  time.Time
	data []byte
	err  error
}

// underWay bounds the parcels in flight in one direction.
const underWay = 1 << 10

// carry copies one direction until the connection ends. Data read during the initial period first
// is also held until that period is over.
func (r *relay) carry(to, from net.Conn, first time.Duration) {
	way := make(chan parcel, underWay)
	go func() {
		defer close(way)
		begun := time.Now().Add(first)
		for {
			data := make([]byte, 16<<10)
			n, err := from.Read(data)
			due := time.Now()
			if due.Before(begun) {
				due = begun
			}
			way <- parcel{due: due.Add(r.trip / 2), data: data[:n], err: err}
			if err != nil {
				return
			}
		}
	}()
	broken := false
	for p := range way {
		time.Sleep(time.Until(p.due))
		if len(p.data) > 0 && !broken {
			_, err := to.Write(p.data)
			broken = err != nil
		}
		if p.err != nil {
			end(to, p.err)
		}
	}
}

// end passes the other side's end on to c: a half-close for EOF, otherwise a reset.
func end(c net.Conn, err error) {
	t, ok := c.(*net.TCPConn)
	switch {
	case ok && errors.Is(err, io.EOF):
		_ = t.CloseWrite()
	case ok:
		_ = t.SetLinger(0)
		_ = t.Close()
	default:
		_ = c.Close()
	}
}
