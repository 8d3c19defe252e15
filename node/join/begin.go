package join

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/internal/seldom"
	"github.com/botnode/botnode/membership"
)

// Begin takes the node into its cluster as its directory and its flags say.
func (j *Joiner) Begin() error {
	has, err := j.o.Raft.HasState()
	if err != nil {
		return err
	}
	if j.o.Keys.Ready() && time.Now().After(j.o.Keys.NotAfter()) {
		j.o.Go(j.reenrol)
	}
	if j.o.Identity.AwaitsVote() {
		j.o.Go(j.resume)
		return nil
	}
	switch {
	case has:
		if err := j.o.Founder.Resume(); err != nil {
			return err
		}
		j.o.Log.Info("rejoining the cluster that the data directory belongs to", zap.String("cluster", j.o.Cluster.Get()))
		if j.o.Bootstrap {
			j.o.Log.Info("--bootstrap has no effect: the data directory already belongs to a cluster")
		}
	case j.o.Bootstrap:
		return j.found() // the port is open, so a join request may be founding the cluster already
	case len(j.o.Join) > 0:
		j.o.Go(j.loop)
	default:
		j.o.Log.Info("waiting to join a cluster or to be joined",
			zap.String("to_join_a_node", j.o.Advice.Any()),
			zap.String("to_start_a_cluster", "botnode start --bootstrap, or have another node join "+j.o.Transport.Addr()))
	}
	return nil
}

// found makes a cluster of this node, unless it is in one.
func (j *Joiner) found() error {
	j.o.Joins.Lock()
	defer j.o.Joins.Unlock()
	if j.o.State.Member() {
		return nil
	}
	return j.o.Founder.Found()
}

// loop joins one of the nodes in --join. Where none belongs to a cluster
// yet and --bootstrap-expect is met, the node with the lowest address makes one.
func (j *Joiner) loop(ctx context.Context) {
	wait := 200 * time.Millisecond
	var failures seldom.Log[string] // by peer
	defer failures.Close()
	for ctx.Err() == nil {
		for _, peer := range j.o.Join {
			if j.o.State.Member() {
				return
			}
			if membership.SameAddr(peer, j.o.Transport.Addr()) || j.o.Expect > 0 && !j.founds(ctx, peer) {
				continue
			}
			err := j.byItself(ctx, peer)
			if err == nil {
				return
			}
			j.trouble.Store(&Trouble{peer, err})
			at := seldom.Now()
			failures.Add(peer, func(times int) {
				fields := []zap.Field{zap.String("peer", peer), zap.Error(err), zap.String("hint", admin.Hint(err)),
					zap.Int("times", times), at}
				if errors.Is(err, admin.ErrRefused) {
					j.o.Log.Error("the join was refused; trying again", append(fields, zap.String("code", "join_refused"))...)
					return
				}
				j.o.Log.Info("not joined yet; trying again", fields...)
			})
		}
		_ = pause.For(ctx, wait) // the loop checks ctx
		wait = min(2*wait, 5*time.Second)
	}
}

// byItself joins peer with the current join token, whose file may appear after the node has started.
func (j *Joiner) byItself(ctx context.Context, peer string) error {
	token := j.o.Token
	if j.o.ReadToken != nil && !j.o.Keys.Ready() {
		var err error
		if token, err = j.o.ReadToken(); err != nil {
			return admin.WithHint(fmt.Errorf("%w: no join token yet: %w", admin.ErrNotReady, err),
				"`botnode join-token create` on a node of the cluster makes one; if there is no cluster yet, `botnode init`")
		}
	}
	_, err := j.Join(ctx, peer, token, func(stage string) {
		j.o.Log.Info("joining", zap.String("peer", peer), zap.String("stage", stage))
	})
	return err
}

// founds decides, for --bootstrap-expect, whether to join peer. If a listed node belongs to a cluster,
// that node is joined. Otherwise, once enough nodes answer, the node with the lowest address founds the
// cluster, which may be this one.
func (j *Joiner) founds(ctx context.Context, peer string) bool {
	up, lowest := 1, j.o.Transport.Addr()
	asked := ""
	for _, addr := range j.o.Join {
		if addr == j.o.Transport.Addr() {
			continue
		}
		once, cancel := context.WithTimeout(ctx, time.Second)
		report, err := j.o.Peers.AskReport(once, addr)
		cancel()
		if err != nil {
			continue
		}
		up++
		lowest = min(lowest, addr)
		if report.ClusterID != "" {
			asked = addr
		}
	}
	if asked != "" {
		return peer == asked
	}
	if up < j.o.Expect {
		return false
	}
	if lowest == j.o.Transport.Addr() {
		if err := j.found(); err != nil {
			j.o.Log.Error("cluster not made", zap.String("code", "bootstrap_failed"), zap.Error(err))
		}
		return false
	}
	return peer == lowest
}

// reenrol uses a join token to replace a member's expired certificate, which all other nodes would
// reject.
func (j *Joiner) reenrol(ctx context.Context) {
	for ctx.Err() == nil {
		err := errors.New("no node to ask: give one with --join")
		for _, peer := range j.o.Join {
			if err = j.o.Keys.Enrol(ctx, peer, j.o.Token); err == nil {
				return
			}
		}
		j.o.Log.Error("the node's certificate has expired; a join token gets it a new one",
			zap.String("code", "certificate_expired"), zap.Time("not_after", j.o.Keys.NotAfter()), zap.Error(err))
		_ = pause.For(ctx, 10*time.Second)
	}
}
