package node

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/consensus/forward"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/cleanup"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/storage/datakey"
	"github.com/botnode/botnode/internal/storage/disk"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node/backup"
	"github.com/botnode/botnode/node/bots"
	"github.com/botnode/botnode/node/clock"
	"github.com/botnode/botnode/node/cluster"
	"github.com/botnode/botnode/node/errorlist"
	"github.com/botnode/botnode/node/filehistory"
	"github.com/botnode/botnode/node/intents"
	"github.com/botnode/botnode/node/keys"
	"github.com/botnode/botnode/node/logs"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/node/report"
	"github.com/botnode/botnode/node/status"
	"github.com/botnode/botnode/node/why"
	"github.com/botnode/botnode/replica"
	"github.com/botnode/botnode/shard"
	"github.com/botnode/botnode/transport"
)

// Node is one process of a cluster. It holds the node's components, which New creates and connects, and Start sets
// running.
type Node struct {
	*replica.Replica // this node's copy of the cluster's state

	o    Options
	log  *zap.Logger
	self fsm.NodeRef

	identity  *membership.Identity
	dataKey   *datakey.Key
	clusterID cluster.ID
	transport *transport.Transport
	keys      *keys.Keys
	machine   *fsm.Machine
	manager   *shard.Manager
	raft      atomic.Pointer[consensus.Raft]
	late      lateProposer // stands in for proposer until Raft is open
	proposer  *forward.Proposer
	acceptor  *forward.Acceptor
	gossip    *membership.Membership
	peers     *peers.Peers
	bots      *bots.Bots
	intents   map[string]*intents.Follower // by bot
	backups   *backup.Keeper
	catalog   *report.Catalog
	past      backup.RecoveryRecord // record of a recovery of the data directory
	hashes    *report.HashChecker
	recorder  *status.Recorder // data for the console
	stories   *why.Stories
	logs      *logs.Logs
	record    story.Recorder // takes the records of events, for stories, errors and tracing
	errorList *errorlist.Collector
	backlog   backlogWatch
	clock     *clock.Clock
	member    *cluster.Member

	fileHistory *filehistory.History

	// Reports on the node and the cluster.
	problems report.Problems
	waiting  report.WaitingCounters
	report   *report.Cluster
	history  *report.History

	started  time.Time
	ctx      context.Context
	cancel   context.CancelFunc
	wg       sync.WaitGroup
	cleanups cleanup.Stack
	stopOnce sync.Once
	stopErr  error
	killed   bool // set under stopOnce

	lastCrash  lastCrash
	envSecrets envSecrets // see Hide
	stoodDown  []string   // the folders of abandoned clusters: see findStoodDown
}

// New acquires the node's resources. Nothing runs until Start.
func New(o Options) (_ *Node, err error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	n := &Node{o: o, log: o.LoggerWithID(), started: time.Now(), backlog: make(backlogWatch, 1)}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	n.clock = newClock(n)
	defer func() {
		if err != nil {
			n.cancel()
			err = errors.Join(disk.NameInodes(o.stateDir(), err), n.cleanups.Run())
		}
	}()
	if err := n.identify(); err != nil {
		return nil, err
	}
	n.recorder = status.NewRecorder(n.self)
	if n.ClusterID() != "" { // without a cluster, the recorded time is from one that the node has left
		n.recorder.AnsweredBefore(report.LastAnswered(n.o.stateDir()))
	}
	n.log = n.log.WithOptions(zap.WrapCore(func(to zapcore.Core) zapcore.Core { return n.recorder.Log(to, n.Hide) }))
	n.captureCrashes()
	n.openState()
	if err := n.openKeys(); err != nil {
		return nil, err
	}
	if !n.keys.Enabled() && !o.HoldBots && slices.ContainsFunc(o.Bots, func(b *Bot) bool { return b.Token == "" }) {
		return nil, ErrNoToken
	}
	if err := n.listen(); err != nil {
		return nil, err
	}
	n.openStories()
	n.openLogs()
	n.openErrorList()
	n.openTracing()
	n.openBots()
	n.makeManager()
	if err := n.openFileHistory(); err != nil {
		return nil, err
	}
	if err := n.openRaft(); err != nil {
		return nil, err
	}
	if err := cluster.CheckLog(n.identity, n.raft.Load()); err != nil {
		return nil, err
	}
	if err := n.checkAddrs(); err != nil {
		return nil, err
	}
	if n.keys.Missing() {
		return nil, keys.ErrGone
	}
	if err := n.openMembership(); err != nil {
		return nil, err
	}
	if err := n.keys.Enable(n.ctx); err != nil {
		return nil, err
	}
	n.keys.RenewIfInvalid()
	n.openMember()
	if err := n.openBackups(); err != nil {
		return nil, err
	}
	n.openReports()
	n.openIntents()
	n.peers.Serve(n.peerHandlers())
	return n, nil
}

// identify opens the data directory and allocates this process's incarnation.
func (n *Node) identify() error {
	n.self = fsm.NodeRef{ID: n.o.ID}
	id, err := n.o.openIdentity()
	if err != nil {
		return err
	}
	n.identity = id
	n.cleanups.Add("data directory", id.Close)
	if n.o.Memory == nil {
		if n.past, err = backup.LoadRecovery(n.o.DataDir); err != nil {
			return err
		}
	}
	if err := n.openDataKey(); err != nil {
		return err
	}
	if n.self.Inc, err = id.NextIncarnation(); err != nil {
		return err
	}
	n.clusterID.Set(id.ClusterID())
	return nil
}

// ClusterID returns the id of the cluster that the node belongs to, "" for none.
func (n *Node) ClusterID() string { return n.clusterID.Get() }

// Start opens the cluster port, then starts the background work.
func (n *Node) Start() error {
	n.transport.Start()
	n.announceCrashedRun()
	if err := n.gossip.Start(); err != nil {
		return err
	}
	n.proposer.Start()
	n.cleanups.Add("hooks", n.finishPrograms)
	n.manager.Start()
	n.cleanups.Add("shards", func() error {
		n.manager.Stop()
		return nil
	})
	r := n.raft.Load()
	changes := r.Leadership()
	eraser := n.newEraser()
	for _, follow := range []func(context.Context){
		func(ctx context.Context) { n.followLeadership(ctx, changes) },
		n.history.Record,
		n.peers.Follow, n.peers.Find, n.clock.Follow,
		n.member.Run,
		n.report.Run,
		func(ctx context.Context) { followQuorum(ctx, n.Replica, n.log) },
		func(ctx context.Context) { n.backlog.follow(ctx, r, n.log) },
		func(ctx context.Context) { n.bots.FollowLeader(ctx, r.Leadership()) },
		n.bots.FollowConfigs, n.bots.FollowTokens, n.bots.CheckDiscord, n.followEnv, n.watchDisk,
		eraser.Follow, eraser.FollowAges,
		n.backups.Run, n.warnIfNotHeld, n.encryptExisting,
		n.stories.Write, n.stories.FollowBots, n.logs.Write, n.fileHistory.Store.Run,
		n.errorList.Run, n.reportLastCrash, n.tellOfCrashLoop, n.newAlerter().Run, n.newHeartbeat().Run,
		n.keys.Follow, n.keys.CloseRemoved, n.tellOfMissingAddrs,
	} {
		n.run(follow)
	}
	if n.o.Insecure && !n.keys.Enabled() {
		n.log.Warn("--insecure: anyone who can reach the cluster port can read and change all cluster data",
			zap.String("code", "insecure"))
	}
	return n.member.Start()
}

// run runs a function whose context ends with the node.
func (n *Node) run(f func(context.Context)) { n.wg.Go(func() { f(n.ctx) }) }

// Keys returns the node's certificate and secrets.
func (n *Node) Keys() *keys.Keys { return n.keys }

// Self names this process of the node, as the cluster's state does.
func (n *Node) Self() fsm.NodeRef { return n.self }

// Addr returns the address under which other nodes reach this one.
func (n *Node) Addr() string { return n.transport.Addr() }

// Committed returns the index up to which this node knows the log to be committed.
func (n *Node) Committed() uint64 { return n.raft.Load().CommitIndex() }

// Linked reports whether this node has a link to a peer's process, and so would notice its death at
// once.
func (n *Node) Linked(peer fsm.NodeRef) bool { return n.peers.Linked(peer) }
