//go:build unix

package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
)

const (
	clients = 4
	// window is how long the clients write to the same keys. A short history is checked quickly, while the check of a
	// long history with unknown outcomes would never end.
	window     = 4 * time.Second
	windowKeys = 2
	// clientPause is the mean time between two requests of a client.
	clientPause = 25 * time.Millisecond
	// patience is how long a client waits for an answer.
	patience = 3 * time.Second
	// historyPrefix begins the clients' keys.
	historyPrefix = "history/"
)

// history records the requests that clients have sent to the store, and the answers that they got.
type history struct {
	r *run

	mu  sync.Mutex // guards ops
	ops []op
}

func newHistory(r *run) *history { return &history{r: r} }

// client sends one request after the other to random nodes, until the faults are over. It remembers the versions that
// it has seen, and uses them for conditional writes.
func (h *history) client(ctx context.Context, id int) {
	rng := rand.New(rand.NewPCG(h.r.o.seed, uint64(100+id)))
	seen := map[string]uint64{}
	for n := 1; sleep(h.r.done, between(rng, 0, h.r.o.every(2*clientPause))); n++ {
		if h.r.isIdle() {
			continue
		}
		at := time.Since(h.r.started)
		o := op{client: id, key: fmt.Sprintf("%s%d/%d", historyPrefix, at/window, rng.IntN(windowKeys)), verb: get}
		if rng.IntN(2) == 0 {
			o.verb = put
			o.value = strconv.Itoa(id*1_000_000 + n)
			if rng.IntN(4) == 0 {
				o.verb = del
			}
			o.conditional = rng.IntN(2) == 0
			o.match = seen[o.key]
		}
		if h.ask(ctx, &o, h.r.anyNode(rng)) {
			h.mu.Lock()
			h.ops = append(h.ops, o)
			h.mu.Unlock()
			if !o.unknown && !o.conflict {
				seen[o.key] = o.gotVersion
			}
		}
	}
}

// ask sends a request to a node. It returns false if the request certainly had no effect.
func (h *history) ask(ctx context.Context, o *op, n *node) bool {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var match *uint64
	if o.conditional {
		match = &o.match
	}
	var err error
	o.call = time.Since(h.r.started)
	switch o.verb {
	case get:
		var it api.KVItem
		if it, err = n.client.KV(ctx, o.key, api.Linearizable); err == nil {
			o.found = true
			o.gotValue = string(it.Value)
			o.gotVersion = it.Version
		}
	case put:
		o.gotVersion, err = n.client.PutKV(ctx, o.key, []byte(o.value), match)
	case del:
		err = n.client.DeleteKV(ctx, o.key, match)
	}
	o.back = time.Since(h.r.started)
	return h.learn(o, err)
}

// nothing has the error codes that promise that nothing was changed (docs/errors.md). The client believes them. So if a
// node answers with such a code and changes a key anyway, the history fails the check.
var nothing = []string{"no_quorum", "not_ready"}

// learn records in o what the client can conclude from a request's error. It returns false if the request certainly
// had no effect.
func (*history) learn(o *op, err error) bool {
	if err == nil {
		return true
	}
	answer, answered := errors.AsType[*errs.APIError](err)
	// The code decides, since a node that has just started answers unknown_bot, which says nothing about the key.
	if o.verb == get && answered && answer.Code == "not_found" {
		return true
	}
	switch {
	case answered && answer.Status == http.StatusPreconditionFailed:
		o.conflict = true
	case errors.Is(err, errs.ErrUnreachable), answered && slices.Contains(nothing, answer.Code):
		return false
	default:
		o.unknown = true
	}
	return true
}

// judge checks the history.
func (h *history) judge() (ops, unknown int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, o := range h.ops {
		if o.unknown {
			unknown++
		}
	}
	var all []op // operations that affect all keys: backups and restores
	at := func(verb verb, s span) op {
		return op{client: clients, verb: verb, call: s.from.Sub(h.r.started), back: s.to.Sub(h.r.started)}
	}
	for _, x := range h.r.restorations() {
		all = append(all, at(save, x.saved), at(load, x.restored))
	}
	ok, done, why := check(h.ops, all, checkLimit)
	if !ok {
		h.r.violate("%s", why)
	}
	if !done {
		h.r.o.logf("the check of the history was given up after %v", checkLimit)
	}
	return len(h.ops), unknown
}
