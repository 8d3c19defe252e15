// Package examine collects diagnostics from all nodes. An examination takes measurements; a bundle
// packs what is needed to find a fault later.
package examine

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/internal/disk"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node/keys"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/replica"
)

// Examiner examines a node, and asks the others to do so. All fields but Dir and Inspect are
// required.
type Examiner struct {
	ID      string
	Dir     string // state directory, "" for memory
	State   *replica.Replica
	Raft    *consensus.Raft
	Members *membership.Membership
	Peers   *peers.Peers
	Keys    *keys.Keys
	// Tokens returns the bots' tokens, which must not appear in a bundle.
	Tokens func() []string
	// Status returns the cluster's status.
	Status func(context.Context) (admin.Status, error)
	// Inspect adds files to this node's part of a bundle. May be nil.
	Inspect Inspector
}

// Examine implements admin.Reporter.
func (x *Examiner) Examine(ctx context.Context) []admin.Examination {
	ctx, cancel := context.WithTimeout(ctx, 8*time.Second)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	out := []admin.Examination{}
	for _, s := range x.Raft.Servers() {
		wg.Go(func() {
			e := x.ask(ctx, s.ID)
			mu.Lock()
			defer mu.Unlock()
			out = append(out, e)
		})
	}
	wg.Wait()
	slices.SortFunc(out, func(a, b admin.Examination) int { return strings.Compare(a.ID, b.ID) })
	return out
}

// ask has a node examine itself. The clock is a separate request, so that the disk test doesn't add to
// its round trip.
func (x *Examiner) ask(ctx context.Context, id string) admin.Examination {
	if id == x.ID {
		return x.own(ctx).Examination
	}
	failed := func(err error) admin.Examination { return admin.Examination{ID: id, Error: err.Error()} }
	addr, ok := x.Peers.Reach(id)
	if !ok {
		return failed(admin.ErrUnreachable)
	}
	a, err := x.Peers.Ask(ctx, addr, peers.Request{Kind: "examine"})
	if err != nil || a.Examined == nil {
		return failed(cmp.Or(err, errOtherVersion))
	}
	e := a.Examined.Examination
	sent := time.Now()
	a, err = x.Peers.Ask(ctx, addr, peers.Request{Kind: "clock"})
	way := time.Since(sent)
	if err != nil || a.Examined == nil {
		return failed(cmp.Or(err, errOtherVersion))
	}
	middle := sent.Add(way / 2)
	e.ClockAheadMS = float64(a.Examined.ClockMS) - float64(middle.UnixMicro())/1000
	e.ClockWithinMS = float64(way) / 2e6
	return e
}

// Answer answers a request for this node's examination.
func (x *Examiner) Answer(ctx context.Context, _ peers.Request) (peers.Answer, error) {
	e := x.own(ctx)
	return peers.Answer{Examined: &e}, nil
}

// AnswerClock answers with this node's time only.
func (*Examiner) AnswerClock(context.Context, peers.Request) (peers.Answer, error) {
	return peers.Answer{Examined: &peers.Examination{ClockMS: time.Now().UnixMilli()}}, nil
}

// own examines this node.
func (x *Examiner) own(ctx context.Context) peers.Examination {
	r := x.Raft
	e := peers.Examination{ClockMS: time.Now().UnixMilli()}
	e.ID, e.SyncMS, e.FreeBytes, e.FreePercent = x.ID, -1, -1, -1
	e.Linked, e.Gossips = []string{}, []string{}
	for _, s := range r.Servers() {
		if s.ID == x.ID {
			continue
		}
		if x.Peers.Links(s.ID) {
			e.Linked = append(e.Linked, s.ID)
		}
		if m, ok := x.Members.Lookup(s.ID); ok && m.Status == membership.Alive {
			e.Gossips = append(e.Gossips, s.ID)
		}
	}
	if commit, applied := r.CommitIndex(), r.AppliedIndex(); commit > applied {
		e.Lag = commit - applied
	}
	if x.Keys.Enabled() {
		e.CertificateEnds = x.Keys.NotAfter().UTC()
	}
	e.LogStore = string(r.LogStore())
	if x.Dir != "" {
		e.SyncMS = syncTime(ctx, x.Dir)
		if s, known := disk.SpaceOf(x.Dir); known {
			e.FreeBytes = int64(s.Free) //nolint:gosec // a disk's size
			e.FreePercent = 100 * float64(s.Free) / float64(s.Total)
		}
	}
	return e
}

// syncTime returns the median time of a small write and fsync in dir, in milliseconds; -1 on failure.
func syncTime(ctx context.Context, dir string) float64 {
	f, err := os.CreateTemp(dir, "examine-*.tmp")
	if err != nil {
		return -1
	}
	defer func() {
		_ = f.Close()
		_ = os.Remove(filepath.Join(dir, filepath.Base(f.Name())))
	}()
	block := make([]byte, 4<<10)
	var took []float64
	for range 9 {
		begun := time.Now()
		if _, err := f.Write(block); err != nil || ctx.Err() != nil {
			return -1
		}
		if err := f.Sync(); err != nil {
			return -1
		}
		took = append(took, float64(time.Since(begun))/1e6)
	}
	slices.Sort(took)
	return took[len(took)/2]
}

// errOtherVersion is the error for an answer that lacks the requested field.
var errOtherVersion = errors.New("it doesn't know the question: it is of another version")
