package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/versions"
	"github.com/botnode/botnode/replica"
)

const testGuild = "100000000000000001"

// fake is a node: its replica has a real state machine and a log that is applied at
// once. What it was asked is in calls, commands by their type; the next one fails with
// err.
type fake struct {
	t *testing.T
	m *fsm.Machine

	r *replica.Replica

	mu     sync.Mutex // guards what follows
	index  uint64
	calls  []string
	err    error
	status api.Status
	ready  []Check
	live   error
	onSync func()        // if set, what a Sync brings
	cut    bool          // no quorum answers
	hold   chan struct{} // if set, Join tells it that it began, and waits for its context
}

// backend is what a server is given of the fake.
func (f *fake) backend() Backend {
	return Backend{
		Replica: f.r, Reporter: f, Member: f, Nodes: f, Placer: f, Sessions: f, Accounts: f, Secrets: f, Tokens: f, Backups: f,
		Builds: f, FileHistory: f,
		Upgrades: f, Bots: f, Origins: f, History: f, Errors: f, Archive: f, Catalog: f,
	}
}

var (
	testNode  = fsm.NodeRef{ID: "mike", Inc: 1}
	testShard = fsm.ShardKey{Layout: 1, Index: 0}
)

// emptyFake returns a node that has applied nothing.
func emptyFake(t *testing.T) *fake {
	f := &fake{t: t, m: fsm.NewMachine()}
	f.r = replica.New(replica.Options{
		Machine: f.m, Log: f, ClusterID: func() string { return "c1" }, Fresh: func() bool { return false },
	})
	return f
}

// newFake returns a backend with one bot that has a guild, a member and events.
func newFake(t *testing.T) *fake {
	t.Helper()
	f := emptyFake(t)
	f.fill()
	must(t, f.r.Sync(t.Context()))
	f.last()
	return f
}

// fill has the node apply what newFake says.
func (f *fake) fill() {
	f.apply(&fsm.Init{ClusterID: "c1"}, &fsm.Rules{N: fsm.KnownRules}, &fsm.Up{Node: testNode})
	f.addBot("default")
	f.event(2, "GUILD_CREATE", guildJSON)
	f.status = api.Status{
		Schema: 1, Version: "v1", ClusterID: "c1", ID: "mike", Health: "ok", State: "leader", Leader: &api.LeaderID{ID: "mike"}, AppliedIndex: 5,
		Problems: []api.Problem{{Code: "few_voters"}},
		Nodes:    []api.Node{{ID: "mike", Voter: true, Alive: true, Shards: 1, MemoryBytes: 1 << 20}},
		Bots:     []api.Bot{{Name: "default", ShardsByState: map[string]int{"ready": 1}}},
		Shards: []api.Shard{{Bot: "default", ID: 0, Total: 1, Owner: "mike", State: "ready", LatencyMS: 12,
			LastTakeover: &api.Takeover{Kind: "failover", GapMS: 20}}},
	}
}

const guildJSON = `{"id":"` + testGuild + `","name":"G <&>","future":{"x":1},
"channels":[{"id":"100000000000000002","type":0,"name":"general"},{"id":"100000000000000003","type":0,"name":"b"}],
"roles":[{"id":"` + testGuild + `","name":"@everyone"}],"emojis":[],
"members":[{"user":{"id":"100000000000000004","username":"joe"},"roles":[]}],"voice_states":[],"threads":[]}`

func (f *fake) addBot(name string) {
	f.apply(&fsm.Configure{Bot: name, Config: []byte(`{"intents":513}`)},
		&fsm.Layout{Bot: name, Total: 1, From: 0, To: 0},
		&fsm.Interests{Bot: name, List: []fsm.Interest{{Type: "GUILD_CREATE"}, {Type: "MESSAGE_CREATE"}}},
		&fsm.Grant{Bot: name, Shard: testShard, To: testNode},
		&fsm.Ready{Bot: name, Shard: testShard, Epoch: 1, SID: "s1", URL: "u", S: 1, At: 1, Raw: []byte(`{"guilds":[{"id":"` + testGuild + `"}]}`)})
}

func (f *fake) event(s int64, kind, raw string) {
	ev := fsm.Event{S: s, Type: kind, Guild: 100000000000000001, Lane: 100000000000000001, Raw: []byte(raw)}
	f.apply(&fsm.Events{Bot: "default", Shard: testShard, Epoch: 1, SID: "s1", Prev: s - 1, At: 5, Evs: []fsm.Event{ev}})
}

// apply applies commands, each of which must be OK.
func (f *fake) apply(cmds ...fsm.Command) {
	f.t.Helper()
	for _, c := range cmds {
		if res := f.do(c); res.Code != fsm.OK {
			f.t.Fatalf("%T: %+v", c, res)
		}
	}
}

func (f *fake) do(c fsm.Command) fsm.Result {
	var gen uint64
	f.m.View(func(_ uint64, s *fsm.State) { gen = s.Generation })
	return f.commit(fsm.Encode(gen, c))
}

func (f *fake) commit(cmd []byte) fsm.Result {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.index++
	rs, _ := f.m.Apply(f.index, fsm.EncodeBatch([][]byte{cmd})).([]fsm.Result)
	return rs[0]
}

func (f *fake) called(format string, args ...any) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.calls = append(f.calls, fmt.Sprintf(format, args...))
	err := f.err
	f.err = nil
	return err
}

func (f *fake) fail(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.err = err
}

// last returns what was asked last, and forgets it.
func (f *fake) last() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.calls) == 0 {
		return ""
	}
	last := f.calls[len(f.calls)-1]
	f.calls = nil
	return last
}

func (f *fake) Status(context.Context) (api.Status, error) {
	st := f.status
	st.Nodes, st.Bots, st.Shards = slices.Clone(st.Nodes), slices.Clone(st.Bots), slices.Clone(st.Shards)
	return st, f.called("status")
}
func (f *fake) Live() error    { return f.live }
func (f *fake) Ready() []Check { return append([]Check{{Name: "member"}}, f.ready...) }

func (f *fake) Init(context.Context) (api.InitResult, error) {
	return api.InitResult{ClusterID: "c1", Made: true}, f.called("init")
}

func (f *fake) Join(ctx context.Context, peer, token string, stage func(string)) (api.JoinResult, error) {
	if f.hold != nil {
		close(f.hold)
		<-ctx.Done()
		return api.JoinResult{}, ctx.Err()
	}
	if peer == "early:1" {
		return api.JoinResult{}, errs.WithHint(errs.ErrRefused, "not you")
	}
	if stage != nil {
		stage("contacted")
		stage("voter")
	}
	return api.JoinResult{ClusterID: "c1", TookMS: 5}, f.called("join %s", strings.TrimSuffix(peer+" with "+token, " with "))
}
func (f *fake) CreateJoinToken(_ context.Context, life time.Duration) (api.JoinToken, error) {
	return api.JoinToken{ID: "t1", ExpiresMS: 5, Token: "the-token"}, f.called("create join token %s", life)
}
func (f *fake) AccountID(context.Context, string) (discord.Snowflake, error) { return 123, nil }

// told is what the calls have of a command.
func told(c fsm.Command) string {
	switch c := c.(type) {
	case *fsm.KVWrite:
		return "kv " + c.Change.Key
	case *fsm.ResolveDeadLetter:
		return fmt.Sprintf("dead %s %d %t", c.Bot, c.Pos, c.Retry)
	case *fsm.Configure:
		return fmt.Sprintf("configure %s %d", c.Bot, c.Rev)
	}
	return strings.TrimPrefix(fmt.Sprintf("%T", c), "*fsm.")
}

// Propose implements replica.Log, as do the methods that follow.
func (f *fake) Propose(_ context.Context, cmd []byte) ([]byte, error) {
	_, c, err := fsm.Decode(cmd)
	if err != nil {
		return nil, err
	}
	if err := f.called("%s", told(c)); err != nil {
		return nil, err
	}
	return fsm.EncodeResult(f.commit(cmd)), nil
}
func (f *fake) LinearizableIndex(context.Context) (uint64, error) {
	if f.onSync != nil {
		f.onSync()
	}
	f.mu.Lock()
	cut := f.cut
	f.mu.Unlock()
	if cut {
		return 0, errors.New("nobody answers")
	}
	return f.m.Index(), f.called("sync")
}

// setCut has no quorum answer the node, or one again.
func (f *fake) setCut(cut bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.cut = cut
}
func (f *fake) WaitApplied(context.Context, uint64) error { return nil }
func (f *fake) Leader() consensus.Leader                  { return consensus.Leader{ID: "mike", Known: true} }
func (f *fake) Member() bool                              { return true }

func (f *fake) BotToken(bot string) api.BotToken {
	return api.BotToken{Bot: bot, Sealed: true, Revision: 2, Epoch: 1, Uses: "sealed"}
}
func (f *fake) SetBotToken(_ context.Context, bot, token string) error {
	return f.called("bot token of %s: %s", bot, token)
}
func (f *fake) Finalize(context.Context) (api.Finalized, error) {
	return api.Finalized{}, f.called("finalize")
}

func (f *fake) FindOrigin(_ context.Context, o api.Origin) string { return strings.Join(o.Addrs, ",") }

func (f *fake) AddBot(_ context.Context, bot string) error { return f.called("add bot %s", bot) }

func (f *fake) RemoveBot(_ context.Context, bot string) error { return f.called("remove bot %s", bot) }

func (f *fake) DropBotToken(_ context.Context, bot string) error {
	return f.called("drop token of %s", bot)
}

func (f *fake) TLS() api.TLS {
	return api.TLS{Enabled: true, Epoch: 1, Members: []api.TLSMember{{ID: "joe", Holds: 1}}, Authorities: []api.TLSAuthority{}}
}
func (f *fake) Examine(context.Context) []api.Examination {
	return []api.Examination{{ID: "joe", SyncMS: 2, Linked: []string{}, Gossips: []string{}}}
}
func (f *fake) RotateTLS(context.Context) error { return f.called("rotate") }
func (f *fake) BackupKey() (string, error)      { return "the-key", f.called("backup key") }
func (f *fake) Leave(context.Context) error     { return f.called("leave") }
func (f *fake) MarkOutdated(_ context.Context, id string, on bool) error {
	return f.called("outdated %s %t", id, on)
}

func (f *fake) Drain(_ context.Context, id string, on bool) error {
	return f.called("drain %s %t", id, on)
}
func (f *fake) RemoveNode(_ context.Context, id string, force bool) error {
	return f.called("remove %s %t", id, force)
}
func (f *fake) SetVoter(_ context.Context, id string, voter bool) error {
	return f.called("voter %s %t", id, voter)
}
func (f *fake) TransferLeadership(_ context.Context, to string) error {
	return f.called("transfer %q", to)
}
func (f *fake) MoveShard(_ context.Context, bot string, index int, to string) error {
	return f.called("move %s/%d to %s", bot, index, to)
}
func (f *fake) DisconnectShard(_ context.Context, bot string, index int, drain time.Duration) (api.Resume, error) {
	r := api.Resume{Schema: 1, Bot: bot, Shard: index, Total: 4, SessionID: "s", ResumeURL: "wss://r", Seq: 7, Guilds: 1, Undone: 1}
	return r, f.called("disconnect %s/%d within %v", bot, index, drain)
}
func (f *fake) RenewShard(_ context.Context, bot string, index int) (api.Shard, error) {
	return api.Shard{Bot: bot, ID: index, State: "ready"}, f.called("renew %s/%d", bot, index)
}
func (f *fake) Reshard(_ context.Context, bot string, req api.ReshardRequest) (api.Reshard, error) {
	return api.Reshard{Bot: bot, From: 2, To: req.To}, f.called("reshard %s to %d, dry %t, abort %t", bot, req.To, req.DryRun, req.Abort)
}
func (f *fake) ConnectShard(_ context.Context, bot string, index int, req api.ConnectRequest) (api.Shard, error) {
	call := fmt.Sprintf("connect %s/%d of %d to %q", bot, index, req.Of, req.To)
	if req.Resume != nil {
		call += fmt.Sprintf(" from %d", req.Resume.Seq)
	}
	return api.Shard{Bot: bot, ID: index, Total: req.Of, State: "ready"}, f.called("%s", call)
}
func (f *fake) ImportShard(_ context.Context, bot string, index, of int, evs []fsm.Imported) error {
	return f.called("import %d events into %s/%d of %d", len(evs), bot, index, of)
}
func (f *fake) Takeover(_ context.Context, bot, to string) error {
	return f.called("takeover %s to %s", bot, to)
}
func (f *fake) RestoreSnapshot(_ context.Context, from io.Reader, o api.RestoreOptions) (api.RestoreResult, error) {
	b, err := io.ReadAll(from)
	if err != nil {
		return api.RestoreResult{}, err
	}
	return api.RestoreResult{Generation: 7, SessionsKept: o.KeepSessions}, f.called("restore %s into %s, keep %t", b, o.ClusterID, o.KeepSessions)
}

func (f *fake) OlderBackupKeys() []string { return nil }

func (f *fake) WriteBackup(_ io.Writer, occasion string) error {
	return f.called("snapshot for %s", occasion)
}

func (f *fake) KeepBackup(_ context.Context, occasion string) (api.Backup, error) {
	return api.Backup{Name: "kept"}, f.called("keep for %s", occasion)
}

func (f *fake) NoteDownload(_ context.Context, name string) error {
	return f.called("downloaded %s", name)
}

func (f *fake) DescribeFileHistory(context.Context, string) api.FileHistory {
	return api.FileHistory{NowMS: 5}
}

func (f *fake) FilesAt(context.Context, string, api.FileMoment) (versions.Version, error) {
	return versions.Version{}, nil
}

func (f *fake) ListBackups(context.Context) (api.BackupList, error) {
	return api.BackupList{ClusterID: "c1"}, f.called("backups")
}

func (f *fake) CopyBackup(_ context.Context, name string, _ io.Writer) error {
	return f.called("copy %s", name)
}

func (f *fake) SaveSnapshot(_ context.Context, w io.Writer) error {
	if err := f.called("snapshot"); err != nil {
		return err
	}
	_, err := io.WriteString(w, "SNAPSHOT")
	return err
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
