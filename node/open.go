package node

import (
	"context"
	"errors"
	"fmt"
	"net"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/consensus/forward"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node/backup"
	"github.com/botnode/botnode/node/bots"
	"github.com/botnode/botnode/node/cluster"
	"github.com/botnode/botnode/node/keys"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/node/report"
	"github.com/botnode/botnode/replica"
	"github.com/botnode/botnode/shard"
	"github.com/botnode/botnode/transport"
	"github.com/botnode/botnode/trust"
)

func (n *Node) openBackups() (err error) {
	n.catalog = &report.Catalog{ID: n.o.ID, ClusterID: n.ClusterID, Schedule: n.o.Backup, Peers: n.peers}
	o := backup.Options{
		ID: n.o.ID, Version: n.o.Version, Dir: n.o.stateDir(),
		ClusterID: n.ClusterID, State: n.Replica, Machine: n.machine,
		Raft: n.raft.Load(), Keys: n.keys.Keychain, Node: backupView{n}, Schedule: n.o.Backup, Log: n.log,
		HoldBots: n.o.HoldBots, NeedToken: n.bots.NeedToken,
	}
	if m := n.o.Metrics; m != nil {
		o.Saved = m.Backup
	}
	n.backups, err = backup.New(o)
	return err
}

// ErrExpectTLS is returned by New: nodes without certificates can't agree on which of them bootstraps the
// cluster.
var ErrExpectTLS = errors.New("--bootstrap-expect is not supported with TLS between nodes: start the nodes without " +
	"that flag, run `botnode init` on one node, and give the others a join token with --join-token-file")

// openKeys opens this node's keys if it uses TLS to the others, which it does beyond loopback unless
// --insecure is given.
func (n *Node) openKeys() (err error) {
	var storage trust.Storage = trust.Directory(n.o.DataDir)
	if n.o.Memory != nil {
		storage = n.o.Memory.trust
	}
	host, _, addrErr := net.SplitHostPort(n.o.ClusterAddr)
	needsTLS := addrErr == nil && !transport.IsLoopback(host) && !n.o.Insecure
	n.keys, err = keys.Open(keys.Options{
		ID: n.o.ID, Storage: storage, Wanted: n.o.ClusterTLS || n.o.JoinToken != "" || needsTLS,
		Explicit: n.o.ClusterTLS, Now: n.Wall,
		Replica: n.Replica, ClusterID: n.ClusterID, Former: n.past.ObsoleteHint, Log: n.log, Fatal: n.o.Fatal,
	})
	if err == nil && n.o.BootstrapExpect > 0 && n.keys.Lacking() && n.ClusterID() == "" {
		err = ErrExpectTLS
	}
	return err
}

// openState makes this node's copy of the cluster's state.
func (n *Node) openState() {
	n.machine = fsm.NewMachine()
	n.machine.OnFatal = n.fatal().state
	if n.o.HashEvery > 0 {
		n.machine.HashEvery = n.o.HashEvery
	}
	n.late.id = n.o.ID
	n.late.raft = n.raft.Load
	n.late.machine = n.machine
	n.Replica = replica.New(replica.Options{
		Machine: n.machine, Log: &n.late, ClusterID: n.ClusterID, Fresh: func() bool { return n.manager.Fresh() },
	})
}

func (n *Node) fatal() *fatal {
	return &fatal{identity: n.identity, dir: n.o.stateDir(), end: n.o.Fatal, log: n.log}
}

// listen binds the cluster port, and registers the methods that other nodes may call.
func (n *Node) listen() error {
	o := transport.Options{
		Bind: n.o.ClusterAddr, Advertise: n.o.AdvertiseAddr, ID: n.o.ID, Incarnation: n.self.Inc,
		ClusterID: n.ClusterID, Former: n.past.ObsoleteHint, Network: n.o.Network, Insecure: n.o.Insecure,
		Credentials: n.keys.Credentials(), OnLink: n.onLink, Joining: func() bool { return !n.identity.Pristine() },
		OnForeign: func(b []byte) []byte { return n.member.HandleClaim(b) }, Logger: n.log.Named("transport"),
	}
	if n.keys.Enabled() {
		o.OnStranger = n.keys.HandleStranger
	}
	t, err := transport.Listen(o)
	if err != nil {
		return err
	}
	n.transport = t
	n.cleanups.Add("transport", t.Close)
	n.peers = peers.New(peers.Options{
		ID: n.o.ID, Join: n.o.Join, ClusterID: n.ClusterID, Transport: t,
		Method: methodCluster, Raft: n.raft.Load, Log: n.log, Forward: methodForward, Forwardable: forwardable,
	})
	t.Handle(methodForward, n.peers.HandleForward)
	t.HandleOrdered(methodPropose, func(from transport.Peer, req []byte, reply func([]byte, error)) {
		if n.acceptor == nil || n.raft.Load() == nil {
			reply(nil, peers.ErrStarting)
			return
		}
		n.acceptor.Handle(from.ID, req, reply)
	})
	t.Handle(methodElection, func(_ context.Context, from transport.Peer, req []byte) ([]byte, error) {
		r := n.raft.Load()
		if r == nil {
			return nil, peers.ErrStarting
		}
		return r.HandleElection(from.ID, req)
	})
	t.Handle(methodShard, func(ctx context.Context, from transport.Peer, req []byte) ([]byte, error) {
		return n.manager.HandleMessage(ctx, from.ID, req)
	})
	t.Handle(methodCluster, n.peers.Handle)
	t.HandleOrdered(methodLimits, func(from transport.Peer, req []byte, reply func([]byte, error)) {
		n.bots.HandleLimits(from, req, reply)
	})
	return nil
}

// openBots creates the bots' REST clients.
func (n *Node) openBots() {
	o := bots.Options{
		Self: n.self, Version: n.o.Version, State: n.Replica, Keys: n.keys, Node: botsView{n},
		Limits: methodLimits, Dial: n.o.dialer(), Held: n.held, Wall: n.Wall, Log: n.log,
		NoRoutePauses: n.o.NoRoutePauses,
	}
	if m := n.o.Metrics; m != nil {
		o.OnAnswer = m.RESTAnswered
	}
	for _, b := range n.o.Bots {
		o.Bots = append(o.Bots, bots.Spec{Name: b.Name, Token: b.Token, Seed: b.Seed})
		if b.Close != nil {
			n.cleanups.Add("program of "+b.Name, func() error {
				b.Close()
				return nil
			})
		}
	}
	n.bots = bots.New(o)
	n.cleanups.Add("bots", n.bots.Close)
}

// runOptions returns a bot's options for package shard.
func (n *Node) runOptions(b *Bot) *shard.BotOptions {
	own := n.bots.Bot(b.Name)
	return &shard.BotOptions{
		Name: b.Name, Token: own.TokenNow, GatewayURL: own.GatewayURL, Warm: own.Warm, Denied: own.Denied,
		MemberCounts: own.MemberCounts, UserAgent: discord.UserAgent(n.o.Version),
		Info: func(ctx context.Context) (shard.GatewayInfo, error) {
			awaitInterests(ctx, n.Replica, b.Name)
			return own.Info(ctx)
		},
		Dial: n.o.dialer(), Handlers: b.Handlers,
		Schedules: b.Schedules, OnLive: b.OnLive, OnGone: b.OnGone,
	}
}

func (n *Node) makeManager() {
	var run []*shard.BotOptions
	for _, b := range n.o.Bots {
		run = append(run, n.runOptions(b))
	}
	n.manager = shard.NewManager(shard.Options{
		Self: n.self, Machine: n.machine, Proposer: &n.late, Cluster: clusterView{n}, Bots: run,
		FollowWorker: n.followWorker,
		SyncNodes:    n.o.SyncNodes, SyncTimeout: n.o.SyncTimeout, DelayIdentify: n.awaitsIntents, Hide: n.Hide,
		Wall: n.Wall, Clock: n.Now, Reached: (&clockView{n: n}).reached, RequireIntents: n.o.RequireIntents,
		RenewSilent: n.o.RenewSilent, MaxBacklog: n.o.MaxBacklog, OnFull: n.backlog.full,
		HandlerTimeout: n.o.HandlerTimeout, Metrics: n.o.Metrics, Observer: n.recorder, Logger: n.log,
		Stories: n.record, StoryText: n.o.Stories.Text, Stopped: n.peers.Stopped, Linked: n.peers.Linked,
		CapturesCrashes: n.o.CaptureCrashes,
	})
}

// callRaft is the consensus.Caller of this node's Raft.
func (n *Node) callRaft(ctx context.Context, addr string, req []byte) ([]byte, error) {
	answer, err := n.transport.Call(ctx, addr, methodElection, req)
	if _, isAnswer := errors.AsType[*transport.RemoteError](err); isAnswer {
		err = fmt.Errorf("%w: %w", consensus.ErrCallRefused, err)
	}
	return answer, err
}

func (n *Node) openRaft() error {
	propose := consensus.CallerFunc(func(ctx context.Context, addr string, req []byte) ([]byte, error) {
		return n.transport.Call(ctx, addr, methodPropose, req)
	})
	r, err := consensus.Open(consensus.Options{
		ID: n.o.ID, Addr: n.transport.Addr(), Dir: n.o.DataDir, LogStore: n.o.LogStore,
		SegmentBytes: n.o.SegmentBytes, WrapStore: n.o.WrapStore,
		Layer: n.transport.RaftLayer(), Peer: peerOf,
		Machine: keys.Machine{Machine: n.machine, Keys: n.keys.Keychain},
		Caller:  consensus.CallerFunc(n.callRaft), Resolve: n.peers.Reach,
		Key: n.dataKey, Encrypt: n.identity.DataKey() != "",
		Effort:        n.machine.Effort,
		Applied:       n.fileHistory.Applied,
		MaxEntryBytes: transport.MaxMessage - forward.Overhead, // what a follower can forward
		Timeouts:      n.o.Timeouts, Memory: n.o.Memory.log(), Metrics: n.o.Metrics,
		Logger: n.log.Named("raft"), Fatal: n.fatal().raft,
		Joining: n.identity.AwaitsVote,
	})
	if err != nil {
		return err
	}
	n.cleanups.Add("raft", r.Close)
	n.acceptor = forward.NewAcceptor(r, encodeResults)
	n.raft.Store(r)
	n.proposer = forward.New(forward.Options{
		Raft: r, Caller: propose, Encode: fsm.EncodeBatch, MaxCommandBytes: fsm.MaxCommand,
		EncodeResult: encodeResults, SplitResults: fsm.SplitResults, Logger: n.log.Named("proposer"),
		BatchComes: n.manager.Collects,
	})
	n.late.p.Store(n.proposer)
	n.cleanups.Add("proposer", n.proposer.Close)
	return nil
}

func (n *Node) openMembership() error {
	m, err := membership.New(membership.Options{
		Meta: membership.Meta{
			ID: n.o.ID, Incarnation: n.self.Inc, ClusterAddr: n.transport.Addr(), HTTPAddr: n.o.HTTPAddr,
			Version: n.o.Version, Rules: fsm.KnownRules, Tags: cluster.HoldTags(n.o.HoldRules),
		},
		Packets: n.transport.PacketConn(), Streams: n.transport.GossipStreams(), Dial: n.transport.DialGossip,
		Probe: func(ctx context.Context, addr string) (string, uint64, error) {
			p, err := n.transport.Probe(ctx, addr)
			return p.ID, p.Incarnation, err
		},
		OnConflict: func(c membership.Conflict) {
			n.log.Error("two nodes have the same id; stop one of them", zap.String("code", "id_conflict"),
				zap.String("id", c.ID), zap.String("older", c.Older.ClusterAddr),
				zap.String("newer", c.Newer.ClusterAddr))
		},
		Encrypt: n.keys.Enabled(), Logger: n.log.Named("membership"),
	})
	if err != nil {
		return err
	}
	n.gossip = m
	n.peers.Attach(m)
	n.cleanups.Add("membership", m.Close)
	return n.keys.Attach(keys.Node{
		Transport: n.transport, Members: m, Raft: n.raft.Load(), HTTPAddr: n.o.HTTPAddr,
		FreeID: func(ctx context.Context, id, addr, cluster string) error {
			return n.member.FreeID(ctx, id, addr, cluster)
		},
	})
}
