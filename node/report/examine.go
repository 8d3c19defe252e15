package report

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

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/disk"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node/peers"
)

// Examine implements admin.Reporter.
func (c *Cluster) Examine(ctx context.Context) []api.Examination {
	ctx, cancel := context.WithTimeout(ctx, 8*time.Second)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	out := []api.Examination{}
	for _, s := range c.Raft.Servers() {
		wg.Go(func() {
			e := c.examineNode(ctx, s.ID)
			mu.Lock()
			defer mu.Unlock()
			out = append(out, e)
		})
	}
	wg.Wait()
	slices.SortFunc(out, func(a, b api.Examination) int { return strings.Compare(a.ID, b.ID) })
	return out
}

// examineNode has a node examine itself. The node's clock is read by a separate request, so that the time of the disk
// test doesn't add to the round trip, which bounds the error of the reading.
func (c *Cluster) examineNode(ctx context.Context, id string) api.Examination {
	if id == c.Self.ID {
		return c.examineLocal(ctx).Examination
	}
	failed := func(err error) api.Examination { return api.Examination{ID: id, Error: err.Error()} }
	addr, ok := c.Peers.Reach(id)
	if !ok {
		return failed(errs.ErrUnreachable)
	}
	a, err := c.Peers.Ask(ctx, addr, peers.Request{Kind: "examine"})
	if err != nil || a.Examined == nil {
		return failed(cmp.Or(err, errOtherVersion))
	}
	e := a.Examined.Examination
	sent := time.Now()
	a, err = c.Peers.Ask(ctx, addr, peers.Request{Kind: "clock"})
	way := time.Since(sent)
	if err != nil || a.Examined == nil {
		return failed(cmp.Or(err, errOtherVersion))
	}
	middle := sent.Add(way / 2)
	e.ClockAheadMS = float64(a.Examined.ClockMS) - float64(middle.UnixMicro())/1000
	e.ClockWithinMS = float64(way) / 2e6
	return e
}

// answerExamine answers a request for this node's examination.
func (c *Cluster) answerExamine(ctx context.Context, _ peers.Request) (peers.Answer, error) {
	e := c.examineLocal(ctx)
	return peers.Answer{Examined: &e}, nil
}

// answerClock answers with this node's time only.
func (*Cluster) answerClock(context.Context, peers.Request) (peers.Answer, error) {
	return peers.Answer{Examined: &peers.Examination{ClockMS: time.Now().UnixMilli()}}, nil
}

// examineLocal examines this node.
func (c *Cluster) examineLocal(ctx context.Context) peers.Examination {
	r := c.Raft
	e := peers.Examination{ClockMS: time.Now().UnixMilli()}
	e.ID = c.Self.ID
	e.SyncMS = -1
	e.FreeBytes = -1
	e.FreePercent = -1
	e.Linked = []string{}
	e.Gossips = []string{}
	e.AwaitsState = !c.Peers.IsMember(c.Self.ID)
	for _, s := range r.Servers() {
		if s.ID == c.Self.ID {
			continue
		}
		if c.Peers.Links(s.ID) {
			e.Linked = append(e.Linked, s.ID)
		}
		if m, ok := c.Members.Lookup(s.ID); ok && m.Status == membership.Alive {
			e.Gossips = append(e.Gossips, s.ID)
		}
	}
	if commit, applied := r.CommitIndex(), r.AppliedIndex(); commit > applied {
		e.Lag = commit - applied
	}
	if c.Keys.Enabled() {
		e.CertificateEnds = c.Keys.NotAfter().UTC()
	}
	e.LogStore = string(r.LogStore())
	if c.Dir != "" {
		e.SyncMS = syncTime(ctx, c.Dir)
		if s, known := disk.SpaceOf(c.Dir); known {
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
var errOtherVersion = errors.New("request not supported: the node runs another version")
