package fsm

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/events/deferral"
	formats "github.com/botnode/botnode/internal/testkit/golden"
)

// samples has a command of every kind with its fields set.
func samples() map[Kind]Command {
	reads := []KVRead{{Key: "a", Version: 3}, {Key: "b"}}
	writes := []KVChange{{Key: "a", Value: []byte("1")}, {Key: "b", Delete: true, Value: []byte{}, Expires: 1700000000000}, {Key: "n", Value: []byte{}, Add: -3}}
	all := []Command{
		&Init{ClusterID: "cluster"},
		&Up{Node: joe, Weight: 300, MaxShards: 8},
		&Down{Node: joe},
		&Forget{ID: "joe"},
		&Drain{ID: "joe", On: true},
		&Rules{N: 1},
		&Enlist{Node: joe},
		&Renew{Generation: 2, KeepSessions: true},
		&Configure{Bot: testBot, Rev: 1, Config: []byte(`{}`)},
		&Layout{Bot: testBot, Total: 2, From: 0, To: 1},
		&Interests{Bot: testBot, Rev: 1, List: []Interest{
			{Type: "MESSAGE_CREATE", Handlers: []string{"ping"}}, {Type: "TYPING_START"},
		}},
		&Budget{Bot: testBot, Budget: IdentifyBudget{Remaining: 9, Limit: 1000, MaxConcurrency: 16}},
		&Grant{
			Bot: testBot, Shard: shard1, Epoch: 300, To: mike, Adopt: true, Why: WhyFailover, From: joe,
		},
		&Permit{Bot: testBot, Shard: shard1, Epoch: 1, Key: 3, Ask: 7},
		&ReleasePermit{Bot: testBot, Shard: shard1, Epoch: 1, Key: 3, Ask: 7},
		&ForgetPermit{ReleasePermit{Bot: testBot, Shard: shard1, Epoch: 1, Key: 3, Ask: 7}},
		&Ready{
			Bot: testBot, Shard: shard1, Epoch: 1, SID: "s", URL: "wss://r", S: 1, At: 1700000000000, Raw: []byte(`{}`), After: 7, Intents: 513,
		},
		&Events{
			Bot: testBot, Shard: shard1, Epoch: 1, SID: "s", Prev: 1, At: 1700000000000, Jump: true,
			Evs: []Event{
				{S: 3, Type: "MESSAGE_CREATE", Guild: 5, Lane: 5, Raw: []byte(`{"id":"1"}`), Slices: []byte{2, 6, 3}},
				{S: 4, Type: "RESUMED", Deep: true, Raw: []byte(`{}`)},
				{S: 9, Type: "MESSAGE_CREATE", Lane: 6, Raw: []byte(`{"id":"2"}`)},
			},
		},
		&Reidentify{Bot: testBot, Shard: shard1, Epoch: 1, SID: "s"},
		&Sweep{Bot: testBot, Step: 300, Most: 2000},
		&Lost{Bot: testBot, Shard: shard1, Epoch: 1, SID: "s"},
		&Disconnect{Bot: testBot, Shard: shard1, Epoch: 300},
		&Connect{
			Bot: testBot, Shard: shard1, Epoch: 301, To: mike, SID: "s", URL: "wss://r", C: 17, Guilds: 2, At: 1700000000000,
		},
		&Import{Bot: testBot, Shard: shard1, Epoch: 301, Evs: []Imported{
			{Type: "GUILD_CREATE", Raw: []byte(`{"id":"1"}`)}, {Type: "GUILD_MEMBERS_CHUNK", Raw: []byte(`{"guild_id":"1"}`)},
		}},
		&Pin{Bot: testBot, Rev: 3, To: "mike", Why: WhyTakeover, Layout: 2, Shards: []uint32{0, 1}},
		&PutClientKey{Bot: testBot, Key: ClientKey{Name: "web", Hash: [32]byte{1, 2, 3}, Rights: RightEvents | RightREST, At: 1700000000000}},
		&DropClientKey{Bot: testBot, Name: "web", Hash: [32]byte{1, 2, 3}},
		&OpenClient{Bot: testBot, Session: ClientSession{
			SID: "c1", Key: "web", Shard: 1, Shards: 2, Intents: 513, Node: joe, Until: 1700000000000, Conn: 9,
		}, Room: 300, Gaps: 301},
		&AttachClient{Bot: testBot, SID: "c1", Attach: 1, Conn: 10, Seq: 7, Node: mike, Until: 1700000000000},
		&TouchClient{Bot: testBot, SID: "c1", Attach: 2, Seq: 8, Through: 9, Until: 1700000000000},
		&CloseClient{Bot: testBot, SID: "c1", Attach: 2},
		&ExpireClients{Bot: testBot, Now: 1700000000000},
		&BeginClient{Bot: testBot, SID: "c1", Attach: 1, Number: 3, Pos: 300},
		&InitCA{Node: "joe", Authority: Authority{Epoch: 1, Cert: []byte("cert"), Key: []byte("key")}, NotAfter: 1700000000},
		&PutJoinToken{Rev: 3, Token: JoinToken{ID: "t", Hash: [32]byte{1, 2, 3}, Expires: 1700000000000}, Now: 1600000000000},
		&DropJoinToken{ID: "t"},
		&Enrol{Token: "t", Node: "mike", Enrolment: 2, Holds: 1, Cert: 1, NotAfter: 1700000000, Now: 1600000000000},
		&ReportKeys{Node: "mike", Enrolment: 2, Holds: 2, Cert: 1, NotAfter: 1700000000},
		&Rotate{
			Rev: 5, Authority: Authority{Epoch: 2, Cert: []byte("cert2"), Key: []byte("key2")}, Secret: SealedSecret{Epoch: 2, Under: 1, Box: []byte("box")},
		},
		&PutAdminToken{Rev: 3, Token: AdminToken{Name: "ci", Hash: [32]byte{1, 2, 3}, Right: AdminOperate, At: 1600000000000, Expires: 1700000000000}},
		&EndLogin{ID: 7, At: 1700000000, Until: 1700604920},
		&DropAdminToken{Name: "ci", Hash: [32]byte{1, 2, 3}},
		&SetBotToken{Bot: testBot, Rev: 3, Epoch: 2, Box: []byte("box")},
		&StateHash{HashPoint{Index: 10_000, Digest: Digest{Hi: 1, Lo: 1 << 63}}},
		&Succession{Bot: testBot, Rev: 3, Total: 2, Shards: []uint32{1}, On: true},
		&Succeed{
			Bot: testBot, Shard: shard0, To: ShardKey{Layout: 4, Index: 2}, Epoch: 1, After: 1, C: 1, SID: "s2", URL: "wss://b", S: 7, Intents: 513, At: 1700000000000, Unsure: true,
			Owed: []Owed{{Fingerprint: 300, Times: 1}, {Fingerprint: 1 << 63, Times: 2}},
		},
		&Fragment{
			Bot: testBot, Shard: shard0, Epoch: 1, SID: "s1", Session: 5, Last: 6, Sum: Digest{Hi: 2, Lo: 3}, Size: 9,
			At: 4, Data: []byte("ab"),
		},
		&Repair{
			Bot: testBot, Shard: shard0, Epoch: 1, Session: 2, C: 300, At: 1700000000000, IsLast: true,
			Guilds: []Correction{{Type: EventRepair, Guild: 300, Raw: []byte(`{}`)}},
		},
		&CountMembers{Bot: testBot, At: 1700000000000, Guilds: []MemberCount{{Guild: 300, Members: 7}}},
		&HoldBots{Why: "a trial"},

		&Offer{ConsumerRef: theWorker, Running: true, Copy: Copy{
			ID: 300, Node: joe, Supervisor: 7, Where: "joe", WantsStandby: true, Exclusive: true,
		}},
		&BeginCopy{ConsumerRef: theWorker, ID: 300, Intents: 513, Now: 9},
		&UpdateCopy{
			ConsumerRef: theWorker, ID: 300, State: CopyStopping, Why: "killed", Failed: true, Suspects: []uint64{3, 5},
		},
		&Leave{ConsumerRef: theWorker, Supervisor: 7, Node: joe},
		&Ack{
			ConsumerRef: theWorker, ID: 300,
			Progress: Progress{Read: 9, Open: []OpenEvent{{Pos: 3}, {Pos: 5, Answered: true}}},
			Counters: Counters{Stale: 1, Thrown: 2, Late: 3, TimedOut: 4}, CaughtUp: true, Last: true,
		},
		&RestartBySetting{
			AutoRestart{7, 1, 2, "why", 3, 4, 5, 6},
			RestartConsumer{ConsumerRef: theWorker, Version: 2, Wait: DefaultWait},
		},
		&RestartConsumer{ConsumerRef: theWorker, Version: 2},
		&ReportHazard{ConsumerRef: theWorker, ID: 7, Hazard: Hazard{HazardExclusive, "a port"}},
		&DescribeCopy{ConsumerRef: theWorker, ID: 7, Handover: "a", Lingers: "b", Defers: true},
		&EndLingering{ConsumerRef: theWorker, ID: 7},
		&ReportUse{ConsumerRef: theWorker, ID: 7, Version: 2, For: "a menu", Until: 9},
		&ReportFindings{ConsumerRef: theWorker, ID: 7, Findings: Findings{"a", "b", "c", "d"}},
		&StopWorker{Bot: "b", Rev: 2, StopOptions: StopOptions{"ci", 9, "Back soon", true}},
		&ResumeWorker{Bot: "b", Rev: 3, At: 9},
		&AddHistory{Bot: "b", Command: 7, History: deferral.OpenedModal},
		&PutDeferral{Bot: "b", Name: DeferralName("t"), Now: 9, Record: deferral.Record{
			Rev: 1, Type: 5, Private: true, Outcome: deferral.Accepted, ClaimedAt: 8, Sum: 2, FillSum: 3, Original: 6,
			Stub: 7, Unfilled: true, Withdrawn: true,
		}},
		&DropConsumer{ConsumerRef: theWorker},
		&LaunchPart{"b", 7, 2, ShardList{300, []int{1, 299}}, "{}", true},
		&Allow{ConsumerRef{"b", "worker"}, 7, Allowance{Seq: 2, UpTo: 300}},
		&JudgeCanary{ConsumerRef{"b", "worker 1/2"}, 7, "why"},

		setUp(joe, WorkerSetup{Paths: dataPaths, HasFiles: true, NeedsRelease: true}),
		&ReportFolder{Bot: "b", Node: joe, Folder: Folder{"c", dataPaths}},
		&ReportInstall{"b", joe, 1, 2, Install{InstallFailed, "w", "o", 4, 5}},
		&ClaimFiles{Bot: "b", Node: joe, Rev: 1, Claim: 2, Unreplicated: "u"},
		&ResetFiles{Bot: "b", Rev: 2, Forget: true},
		&ChangeFoundPaths{Bot: "b", Node: joe, Rev: 1, Add: dataPaths, Drop: []string{"a"}},
		&ReportTies{Bot: "b", Node: joe, Outside: []string{"/a"}, MajorityStops: true},
		&NoteFiles{Bot: "b", Fingerprint: "f"},
		&NoteOutcomes{Bot: "b", Outcomes: []Outcome{{Handler: "ping", Release: 2, HasWorked: true}}},
		&PutTrial{Bot: "b", Trial: Trial{1, 2, "new", []string{"old"}, 3, 4, NewError{"id", "why"}, true}},
		&ChangePaths{Bot: "b", Old: dataPaths, New: []string{"a", "b"}},
		&ReturnWorker{"b", RecentMoves{joe, 1, 2}},
		&ReportPort{"b", 1, 2},
		&PinLeader{1},
		&AnnounceTransfer{1, RecentMoves{joe, 2, 3}},
		&ReportLoading{ConsumerRef{"b", WorkerConsumer}, 1, true},
		&ReportDrained{ConsumerRef{"b", WorkerConsumer}, 1, true},
		&CountSuperseded{ConsumerRef{"b", WorkerConsumer}, 1, 2},
		&MarkOutdated{ID: "joe", On: true},
		&ReportSlowDisk{Node: joe, IsSlow: true},
		&ReportDiscord{Node: joe, IsLacking: true},
		&ReturnShard{Bot: "b", Shard: ShardKey{2, 1}, Epoch: 3, To: joe},
		&ReportDisk{Bot: "b", Node: joe, IsFull: true},
		&ReportFileLimits{Bot: "b", Node: joe, FileLimits: FileLimits{"u", dataPaths}},
		&ChangeEnv{"b", 1, []EnvVariable{{"A", "v", "ci", 2}}, []string{"B"}, true, 3},
		&AgeSavedFiles{"b", 1, 2, true},
		&SetPlainNames{"b", 1, []string{"A", "B"}},
		&SetAlertWebhook{Bot: "b", Rev: 1, URL: "u"},
		&SetHeartbeat{SetAlertWebhook{Bot: "b", Rev: 1, URL: "u"}},
		&NoteBackup{BackupMark{1, 2, BackupInS3}},
		&StartExec{ExecRef{"b", 7, joe}, true},
		&BeginMigration{ExecRef{"b", 7, joe}},
		&EndExec{ExecRef{"b", 7, joe}, "why"},
		&ExecInRelease{ExecRef{"b", 7, joe}, 2},
		&Rollback{Bot: "b", Rev: 1, Release: 2},
		&EndTrial{ConsumerRef: theWorker, ID: 7},
		slices.Collect((&WriteFiles{
			Bot: "b", To: ToRelease, Rev: 1, ID: 3, Sender: joe, Claim: 4, Paths: dataPaths,
			Release: ReleaseInfo{Commit: "c", By: "t", At: 5, Install: "i", Build: "m", LeavesFiles: true},
		}).Commands(filesOf("a", "", "b", strings.Repeat("x", 40)), filesOf("b", strings.Repeat("x", 41))))[0],

		&RemoveBot{Bot: testBot, Rev: 300},
		&Settle{Bot: testBot, Shard: shard0, Epoch: 1, SID: "s1"},
		&Done{
			Bot: testBot, Shard: shard1, Pos: 1, Handler: "ping", Runner: joe, Reads: reads, Writes: writes,
			Ranges: []KVRange{{Prefix: "p/", To: "p/q", Sum: 300}},
		},
		&Fail{Bot: testBot, Shard: shard1, Pos: 1, Runner: joe, Attempts: 2, Alone: true, Failed: []HandlerError{{Handler: "ping", Err: "boom", Limit: 9}}},
		&Yield{Bot: testBot, Shard: shard1, Pos: 1, Runner: joe, Attempts: 2, Retries: 3, Begun: true},
		&ResolveDeadLetter{Bot: testBot, Pos: 1, Retry: true},
		&KVBatch{Bot: testBot, ID: 77, Changes: []KVChange{{Key: "a", Value: []byte("1"), Expires: 9}}},
		&RememberAnswers{Bot: testBot, Pos: 1, Now: 9, Deleted: "/channels/6", Answers: []Answer{
			{Name: "n", Status: 201, Body: []byte(`{"id":"7"}`), Object: "/channels/7", Request: 3, Deleted: true},
		}},
		&KVWrite{
			Bot: testBot, ID: 77, Conditional: true, IfVersion: 3, Change: KVChange{Key: "a", Value: []byte("1")},
			Lock: "l", Fence: 4,
		},
		&RegisterHandlers{Node: joe, Bots: []BotHandlers{
			{Bot: testBot, Handlers: []Interest{{Type: "MESSAGE_CREATE", Handlers: []string{"ping"}}}},
		}},
		&ReportErrors{Bot: testBot, ID: 7, Erased: 2, Alerted: []string{"b"}, Groups: ErrorList{{
			ID: "a", Site: "s", Kind: "k", Title: "t", Handler: "h", Place: "p", Stack: "f", Text: "x", Version: "v", Commit: "c",
			Count: 3, First: 4, Last: 5, Release: 6, Nodes: []string{"joe"}, Guilds: DistinctOf(40), Users: DistinctOf(300),
			Events: []FailedEvent{{At: 4, Guild: 40, User: 300, Record: []byte("r")}}, Alerted: true,
		}}},
		&Erase{N: 3, Subject: Subject{User: 300}},
		&Erased{Node: "joe", N: 3},
		&ExpireEvents{Bot: testBot, Before: 1700000000000},
		&Rewind{Bot: testBot, Name: "daily", From: 1700000000000, To: 1600000000000},
		&Tick{Bot: testBot, Name: "daily", Due: 1700000000000, At: 1700000000001, Quiet: true},
		&Presence{Bot: testBot, Rev: 3, Shard: AllShards, Raw: []byte(`{}`)},
		&Expire{Bot: testBot, Now: 1700000000000},
		&Lock{Bot: testBot, Name: "leader", Node: joe},
		&Unlock{Bot: testBot, Name: "leader", Fence: 300},
		&Fire{Bot: testBot, Function: "unban", Now: 1700000000000},
	}
	byKind := map[Kind]Command{}
	for _, cmd := range all {
		byKind[KindOf(cmd)] = cmd
	}
	return byKind
}

// golden compares got with the named file of testdata.
func golden(t *testing.T, name, got string) {
	t.Helper()
	formats.Check(t, name, got)
}

func TestGoldenCommands(t *testing.T) {
	var text strings.Builder
	all := samples()
	for _, k := range slices.Sorted(maps.Keys(rowsByKind)) {
		cmd := all[k]
		if cmd == nil {
			t.Errorf("kind %d has no sample", k)
			continue
		}
		b := Encode(300, cmd)
		fmt.Fprintf(&text, "%d %T %s\n", k, cmd, hex.EncodeToString(b))
		generation, back, err := Decode(b)
		if err != nil || generation != 300 || !reflect.DeepEqual(cmd, back) {
			t.Errorf("%T: decoded as %+v of generation %d, %v", cmd, back, generation, err)
		}
	}
	golden(t, "commands.txt", text.String())
}

// TestGoldenAdditions holds commands with the fields that came behind their first ones.
func TestGoldenAdditions(t *testing.T) {
	var lines formats.Lines
	for _, cmd := range []Command{
		&Events{Bot: testBot, Shard: shard1, Epoch: 1, SID: "s", Prev: 1, Evs: []Event{{S: 3, Type: "RESUMED", Raw: []byte(`{}`)}}, Session: 300},
		&Events{Bot: testBot, Shard: shard1, Epoch: 1, SID: "s", Prev: 1, Evs: []Event{
			{S: 3, Type: "MESSAGE_CREATE", Raw: []byte(`{}`), Skips: []string{"log", "ping"}}, {S: 4, Type: "MESSAGE_CREATE", Raw: []byte(`{}`)},
		}, Session: 300},
		&Lost{Bot: testBot, Shard: shard1, Epoch: 1, SID: "s", Session: 300, Planned: true},
		&Done{Bot: testBot, Shard: shard1, Pos: 300, Handler: "log", Runner: joe, Also: []string{"ping", "words"}},
		&Done{
			Bot: testBot, Shard: shard1, Pos: 300, Handler: "log", Runner: joe,
			Ranges: []KVRange{{Prefix: "p/", Sum: 1}, {Prefix: "q/", From: "q/a", To: "q/b", Sum: 300}},
			Writes: []KVChange{{Key: "p/", DeletePrefix: true, Value: []byte{}}},
		},
		&Offer{ConsumerRef: theWorker, Copy: Copy{ID: 7, Node: joe}, Shards: ShardList{4, []int{2, 3}}, Parent: 300},
		&UpdateCopy{ConsumerRef: theWorker, ID: 7, State: CopyReady, IsManager: true},
		&Ack{ConsumerRef: theWorker, ID: 7, Runs: Runs{Ended: 300, Failed: 2}},
		&ReportUse{ConsumerRef: theWorker, ID: 7, Version: 2, Until: 9, Left: 300},
		&ReportErrors{Bot: testBot, Groups: ErrorList{{ID: "a"}, {ByRelease: []ReleaseUsers{{300, DistinctOf(7), 9}}}}},
		&Succeed{Bot: testBot, Shard: shard0, To: shard0, SID: "s2", AwaitsRepair: true},
		&Done{Bot: testBot, Shard: shard1, Pos: 300, Handler: "log", Runner: joe, Link: Link{
			After: []RunID{{Shard: shard0, Pos: 299, Handler: "ping"}},
			Reads: []KVContent{{Key: "n", Sum: ContentSum(true, []byte("1"), 300)}},
			Claim: "m",
		}},
	} {
		b := Encode(300, cmd)
		if _, back, err := Decode(b); err != nil || !reflect.DeepEqual(cmd, back) {
			t.Errorf("%T: decoded as %+v, %v", cmd, back, err)
		}
		lines.Add(fmt.Sprintf("%T", cmd), b)
	}
	counted := setup(t)
	counted.must(&Rules{N: rulesCounted}, &PutClientKey{Bot: testBot, Key: webKey}, opened("a", joe))
	counted.bot().clients.sessions["a"].Counting = Counting{Rules: 5, Self: 300, Teller: 1}
	var w writer
	counted.state.wireCounting(writing(&w))
	lines.Add("counted session", w.b)
	counted.bot().kv.deletions = []deletion{{prefix: "p/", rev: 300, next: "p/q"}}
	w = writer{}
	counted.state.wireDeletions(writing(&w))
	lines.Add("deleted prefix", w.b)
	golden(t, "additions.txt", lines.String())
}

func TestGoldenResults(t *testing.T) {
	results := []Result{
		{}, {Code: Gap, C: -1, Epoch: 300}, {Code: Conflict, Version: 9, Msg: "why"}, {Code: Malformed, C: 1 << 40},
	}
	b := EncodeResults(results)
	golden(t, "results.txt", hex.EncodeToString(b)+"\n")
	parts, err := SplitResults(b, len(results))
	if err != nil {
		t.Fatal(err)
	}
	for i, part := range parts {
		if r, err := DecodeResult(part); err != nil || r != results[i] {
			t.Errorf("result %d: %+v, %v", i, r, err)
		}
	}
	if _, err := SplitResults(b, len(results)+1); err == nil {
		t.Error("results of another number of commands were taken")
	}
}

// TestTableIsWhole reads the commands from the source, so that a new one can't be left out of the table.
func TestTableIsWhole(t *testing.T) {
	var inTable, inSource []string
	for commandType := range rowsByType {
		inTable = append(inTable, commandType.Elem().Name())
	}
	files, _ := filepath.Glob("*.go")
	apply := regexp.MustCompile(`(?m)^func \((?:\w+ )?\*(\w+)\) apply\(\w* ?\*State\) Result`)
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range apply.FindAllSubmatch(text, -1) {
			inSource = append(inSource, string(m[1]))
		}
	}
	for _, name := range inSource {
		if !slices.Contains(inTable, name) {
			t.Errorf("%s has no row in the table", name)
		}
	}
	if rows := len(commandTable); len(rowsByKind) != rows || len(rowsByType) != rows || len(inSource) != rows {
		t.Errorf("%d rows, %d kinds, %d types, %d commands", rows, len(rowsByKind), len(rowsByType), len(inSource))
	}
}

func TestGoldenBatch(t *testing.T) {
	small := [][]byte{[]byte("one"), nil, []byte("three")}
	big := [][]byte{bytes.Repeat([]byte("abcdefgh"), 1000), []byte("x")}
	for _, cmds := range [][][]byte{small, big, nil} {
		entry := EncodeBatch(cmds)
		got, err := SplitBatch(entry)
		if err != nil || !slices.EqualFunc(got, cmds, bytes.Equal) {
			t.Errorf("%d commands came back as %q, %v", len(cmds), got, err)
		}
	}
	golden(t, "batch.txt", hex.EncodeToString(EncodeBatch(small))+"\n")
	if entry := EncodeBatch(big); entry[0] != packS2 || len(entry) > 1000 {
		t.Errorf("8000 bytes of repeats packed as %d into %d", entry[0], len(entry))
	}
}

func TestSplitBatchRefuses(t *testing.T) {
	for name, entry := range map[string][]byte{
		"empty":             {},
		"unknown packing":   {9, 0},
		"truncated":         {packRaw, 5, 'a'},
		"impossible size":   {packS2, 0xff, 0xff, 0xff, 0xff, 0x0f, 0},
		"not s2":            {packS2, 4, 1, 2},
		"too many commands": append([]byte{packRaw}, make([]byte, maxCommands+1)...),
	} {
		if cmds, err := SplitBatch(entry); err == nil {
			t.Errorf("%s: taken as %d commands", name, len(cmds))
		}
	}
}
