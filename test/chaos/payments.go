//go:build unix

package chaos

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/testkit/testbot"
)

// slowestPayment bounds the time that the service takes for a charge.
const slowestPayment = 3 * time.Second

// payments is the paid service of testbot.PaymentsURL, on Discord's machine. It treats idempotency keys as Stripe does.
type payments struct {
	seed uint64
	url  string

	mu      sync.Mutex        // guards what follows
	charges map[string]charge // by idempotency key
	calls   map[int][]call    // by order
}

// charge is the work on one idempotency key. It goes on if the caller dies.
type charge struct {
	id    string
	ready time.Time
}

// call is a request that has reached the service.
type call struct {
	sent   time.Time // by the caller's clock
	charge string
}

func newPayments(r *run) *payments {
	listener := r.cluster.Listen()
	p := &payments{
		seed: r.o.seed, url: "http://" + listener.Addr().String(),
		charges: map[string]charge{}, calls: map[int][]call{},
	}
	server := &http.Server{Handler: p, ReadHeaderTimeout: time.Minute}
	go func() { _ = server.Serve(listener) }() // it ends with Close
	r.cluster.T.Cleanup(func() { _ = server.Close() })
	return p
}

// ServeHTTP charges an order.
func (p *payments) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	order, _ := strconv.Atoi(strings.TrimPrefix(r.URL.Path, "/"))         // the bot sends a number
	sent, _ := strconv.ParseInt(r.Header.Get(testbot.SentHeader), 10, 64) // here too
	c, isNew := p.receive(order, r.Header.Get("Idempotency-Key"), time.Unix(0, sent))
	if !isNew && time.Now().Before(c.ready) {
		w.WriteHeader(http.StatusConflict)
		return
	}
	sleep(r.Context().Done(), time.Until(c.ready))
	_, _ = w.Write([]byte(c.id)) // the caller may have died
}

func (p *payments) receive(order int, key string, sent time.Time) (c charge, isNew bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c, known := p.charges[key]
	if !known {
		takes := between(rand.New(rand.NewPCG(p.seed, uint64(order))), 0, slowestPayment)
		c = charge{id: fmt.Sprintf("charge %d of order %d", len(p.charges)+1, order), ready: time.Now().Add(takes)}
		p.charges[key] = c
	}
	p.calls[order] = append(p.calls[order], call{sent: sent, charge: c.id})
	return c, !known
}

func (p *payments) callsOf(order int) []call {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.calls[order])
}
