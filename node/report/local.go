package report

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/storage/disk"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node/backup"
	"github.com/botnode/botnode/node/bots"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/node/status"
	"github.com/botnode/botnode/replica"
	"github.com/botnode/botnode/shard"
)

// Local makes a node's own report. All fields but Dir are required.
type Local struct {
	Self      fsm.NodeRef
	Version   string
	Dir       string // state directory, "" for memory
	Started   time.Time
	ClusterID func() string
	State     *replica.Replica
	Identity  *membership.Identity
	Raft      *consensus.Raft
	Manager   *shard.Manager
	Bots      *bots.Bots
	Backups   *backup.Keeper
	Peers     *peers.Peers
	// CatchingUp reports whether this process has yet to catch up or register.
	CatchingUp func() bool
	Problems   *Problems
	Waiting    *WaitingCounters
	// Expired returns status.Report.Expired.
	Expired func() map[string]int
	// LastCommitTook returns how long this node's last commit has taken.
	LastCommitTook func() time.Duration
	// StoodDown lists the folders of clusters that this node has given up.
	StoodDown func() []api.StoodDownFolder
	// ClusterName is this node's name for its cluster; may be "".
	ClusterName string
	// AlertFlags are the node's own flags for alerts.
	AlertFlags status.Flags

	proxy   atomic.Pointer[proxy]         // nil without one
	rates   atomic.Pointer[rates]         // nil in the first second
	command atomic.Pointer[workerCommand] // nil without a worker
	served  atomic.Pointer[servedWorkers] // nil if the node can serve no worker
}

// servedWorkers tells of the workers that the node serves.
type servedWorkers struct {
	usage func() status.CopyUsage
	flags func() []status.Flags
}

// proxy is what the node knows of its proxy.
type proxy struct {
	addr    string
	clients func() int
}

// ServesProxy registers the node's proxy for the status: its listen address and its number of clients.
func (l *Local) ServesProxy(addr string, clients func() int) { l.proxy.Store(&proxy{addr, clients}) }

// MeasuresWorkers registers what tells the status about the workers' processes and supervisors that this node
// serves.
func (l *Local) MeasuresWorkers(usage func() status.CopyUsage, flags func() []status.Flags) {
	l.served.Store(&servedWorkers{usage, flags})
}

// role names this node's role in its cluster.
func (l *Local) role() string {
	switch {
	case !l.State.Member():
		if l.Identity.Joining() != "" {
			return "joining"
		}
		return "idle"
	case !l.Peers.IsVoter():
		return "nonvoter"
	case l.Raft.IsLeader():
		return "leader"
	case l.Raft.Leader().Known:
		return "follower"
	}
	return "candidate"
}

// answerReport answers a request for this node's report.
func (l *Local) answerReport(context.Context, peers.Request) (peers.Answer, error) {
	rep := l.Report()
	return peers.Answer{Report: &rep}, nil
}

// Report returns this node's report.
func (l *Local) Report() status.Report {
	var mem runtime.MemStats
	runtime.ReadMemStats(&mem)
	st := l.Manager.Stats()
	rep := status.Report{
		ClusterID:   l.ClusterID(),
		ID:          l.Self.ID,
		State:       l.role(),
		Applied:     l.Raft.AppliedIndex(),
		Commit:      l.Raft.CommitIndex(),
		UptimeS:     int64(time.Since(l.Started).Seconds()),
		Memory:      mem.Sys - mem.HeapReleased,
		Fresh:       l.Manager.Fresh(),
		CatchingUp:  l.CatchingUp(),
		Stopping:    l.Peers.Stopping(),
		Version:     l.Version,
		Identifies:  st.Identifies.Load(),
		HandlersRun: st.Started.Load(),
		Backup:      l.Backups.Report(),
		Disk:        l.space(),
		SlowWriteMS: l.Raft.Disk().SlowWrite().Milliseconds(),
		WriteMS:     l.Raft.Disk().Took.Milliseconds(),
		CommitMS:    l.LastCommitTook().Milliseconds(),
		Expired:     l.Expired(),
		Problems:    l.Problems.list(),
		Waiting:     l.Waiting.count(),
		Followers:   l.followers(),
		Links:       l.Peers.SettledLinks(status.LinkSettles),
		ClusterName: l.ClusterName,
		StoodDown:   l.StoodDown(),
		Readiness:   l.readiness(),
		Flags:       []status.Flags{l.AlertFlags},
	}
	if p := l.proxy.Load(); p != nil {
		rep.ProxyAddr = p.addr
		rep.Clients = p.clients()
	}
	if served := l.served.Load(); served != nil {
		rep.Copies = served.usage()
		rep.Flags = append(rep.Flags, served.flags()...)
	}
	for ref, s := range l.Manager.Status() {
		if !s.Mine {
			continue
		}
		rep.Shards = append(rep.Shards, status.ShardReport{
			Bot:       ref.Bot,
			Index:     ref.Shard.Index,
			Layout:    ref.Shard.Layout,
			Phase:     s.Phase.String(),
			LatencyMS: float64(s.Latency) / 1e6,
			Fatal:     s.Fatal,
			Takeover:  status.TakeoverOf(s.Takeover),
			Full:      s.Full,
			Refused:   s.Refused,
			NextTryMS: untilMS(s.NextTry),
			Lacks:     l.Manager.MissingEvents(ref),
			Contested: s.Contested,
			Withheld:  uint64(s.Withheld),
		})
	}
	rep.Bots = l.Bots.Names()
	rep.Refused = l.Bots.Usage().Refused
	rep.UnreadBudgets = l.Manager.UnreadBudgets()
	rep.Problems = append(rep.Problems, status.BanProblems(l.Self.ID, l.Bots.Bans())...)
	rep.Problems = append(rep.Problems, status.DelayProblems(l.Self.ID, l.Bots.Delayed(status.LongDelay))...)
	rep.Problems = append(rep.Problems, status.FailureProblems(l.Self.ID, l.Bots.Failing(status.LongDelay))...)
	if r := l.rates.Load(); r != nil {
		rep.EventsPerS = r.events
		rep.RESTPerSOf = r.rest
		for _, n := range r.rest {
			rep.RESTPerS += n
		}
	}
	return rep
}

// followers returns what this node knows of the others if it leads, else nil.
func (l *Local) followers() map[string]status.Follower {
	progress := l.Raft.Progress()
	if progress == nil {
		return nil
	}
	out := make(map[string]status.Follower, len(progress))
	for id, p := range progress {
		f := status.Follower{ContactMS: -1, Match: p.Match, LagMS: p.Lag().Milliseconds(), Snapshot: p.Installing}
		if !p.Answered.IsZero() {
			f.ContactMS = time.Since(p.Answered).Milliseconds()
		}
		out[id] = f
	}
	return out
}

// untilMS returns the milliseconds until t, or 0 if it has passed.
func untilMS(t time.Time) int64 { return max(time.Until(t).Milliseconds(), 0) }

// space returns the size and free space of the state directory's disk, or nil if unknown.
func (l *Local) space() *disk.Space {
	if l.Dir == "" {
		return nil
	}
	if s, known := disk.SpaceOf(l.Dir); known {
		return &s
	}
	return nil
}
