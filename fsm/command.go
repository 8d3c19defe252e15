package fsm

import (
	"fmt"

	"github.com/botnode/botnode/internal/base/bigbuf"
)

// The kinds of command. Numbers are part of the log format: they are never
// reused, and golden bytes in the tests hold their encoding.
const (
	KindInit              Kind = 1
	KindUp                Kind = 2
	KindDown              Kind = 3
	KindForget            Kind = 4
	KindDrain             Kind = 5
	KindRules             Kind = 6
	KindRenew             Kind = 7
	KindMarkOutdated      Kind = 9
	KindConfigure         Kind = 10
	KindLayout            Kind = 11
	KindInterests         Kind = 12
	KindBudget            Kind = 13
	KindReidentify        Kind = 14
	KindSweep             Kind = 15
	KindSuccession        Kind = 16
	KindSucceed           Kind = 17
	KindSettle            Kind = 18
	KindRemoveBot         Kind = 19
	KindGrant             Kind = 20
	KindPermit            Kind = 21
	KindReleasePermit     Kind = 22
	KindForgetPermit      Kind = 140
	KindReady             Kind = 23
	KindEvents            Kind = 24
	KindLost              Kind = 25
	KindFragment          Kind = 27
	KindDone              Kind = 30
	KindFail              Kind = 31
	KindYield             Kind = 103
	KindResolveDeadLetter Kind = 32
	KindRegisterHandlers  Kind = 33
	KindTick              Kind = 34
	KindPresence          Kind = 35
	KindRewind            Kind = 36
	KindKVWrite           Kind = 40
	KindExpire            Kind = 41
	KindLock              Kind = 42
	KindUnlock            Kind = 43
	KindFire              Kind = 44
	KindKVBatch           Kind = 45
	KindRememberAnswers   Kind = 46

	// Shards that an operator connects by hand.
	KindDisconnect Kind = 28
	KindConnect    Kind = 29
	KindImport     Kind = 50
	KindEnlist     Kind = 8
	KindPin        Kind = 26

	// The proxy's clients.
	KindPutClientKey  Kind = 60
	KindDropClientKey Kind = 61
	KindOpenClient    Kind = 62
	KindAttachClient  Kind = 63
	KindTouchClient   Kind = 64
	KindCloseClient   Kind = 65
	KindExpireClients Kind = 66
	KindBeginClient   Kind = 67

	// Consumers: workers, and clients that catch up.
	KindOffer           Kind = 90
	KindBeginCopy       Kind = 91
	KindUpdateCopy      Kind = 92
	KindLeave           Kind = 93
	KindAck             Kind = 94
	KindRestartConsumer Kind = 95
	KindDropConsumer    Kind = 96
	KindReportHazard    Kind = 97
	KindDescribeCopy    Kind = 98
	KindEndLingering    Kind = 99
	KindReportUse       Kind = 120
	KindReportFindings  Kind = 121
	KindStopWorker      Kind = 122
	KindResumeWorker    Kind = 123
	KindAllow           Kind = 126
	KindCountSuperseded Kind = 68
	KindReportLoading   Kind = 131
	KindReportDrained   Kind = 141

	// The node on which a worker runs, and the leadership that follows it.
	KindReturnWorker     Kind = 76
	KindReportPort       Kind = 77
	KindPinLeader        Kind = 78
	KindAnnounceTransfer Kind = 79

	// A restart of a worker because of its memory, or on a schedule.
	KindRestartBySetting Kind = 88

	// Interactions that the nodes defer.
	KindPutDeferral Kind = 110
	KindAddHistory  Kind = 111

	// A worker's files and releases.
	KindSetUpWorker   Kind = 112
	KindReportFolder  Kind = 113
	KindReportInstall Kind = 114
	KindWriteFiles    Kind = 115
	KindClaimFiles    Kind = 116
	KindResetFiles    Kind = 117
	KindRollback      Kind = 118
	KindEndTrial      Kind = 119

	// The commands that an operator runs where a worker's files are.
	KindStartExec      Kind = 51
	KindBeginMigration Kind = 52
	KindEndExec        Kind = 53
	KindExecInRelease  Kind = 107

	// The list of a worker's replicated paths.
	KindChangePaths      Kind = 124
	KindReportFileLimits Kind = 125
	KindChangeFoundPaths Kind = 147

	// The earlier versions of a worker's files.
	KindAgeSavedFiles Kind = 89

	// The disk on which a node runs a worker.
	KindReportDisk Kind = 59

	// The disk of a node's log.
	KindReportSlowDisk Kind = 130

	// What Discord refuses to one node.
	KindReportDiscord Kind = 69
	KindReturnShard   Kind = 55

	// A worker's environment variables.
	KindChangeEnv     Kind = 56
	KindSetPlainNames Kind = 108

	// Where a bot's alerts and its heartbeat go.
	KindSetAlertWebhook Kind = 109
	KindSetHeartbeat    Kind = 105

	// The parts of a worker.
	KindLaunchPart  Kind = 57
	KindJudgeCanary Kind = 58

	// Erasing what is old, or a user's or a guild's.
	KindErase        Kind = 100
	KindErased       Kind = 101
	KindExpireEvents Kind = 102

	// Corrections of the caches.
	KindRepair       Kind = 37
	KindCountMembers Kind = 38

	// The cluster's newest backups.
	KindNoteBackup Kind = 104
	KindNoteFiles  Kind = 148

	// The list of a bot's errors.
	KindReportErrors Kind = 106

	// Certificates and the cluster's secret.
	KindInitCA        Kind = 70
	KindPutJoinToken  Kind = 71
	KindDropJoinToken Kind = 72
	KindEnrol         Kind = 73
	KindReportKeys    Kind = 74
	KindRotate        Kind = 75

	// Admin tokens, the bots' tokens, and state hashes.
	KindPutAdminToken  Kind = 80
	KindDropAdminToken Kind = 81
	KindEndLogin       Kind = 150
	KindSetBotToken    Kind = 83
	KindStateHash      Kind = 85
	KindHoldBots       Kind = 86
)

// Command is one change of the state. Each command's encoding, guard and effect are in one file.
type Command interface {
	// Kind is the number with which the command's bytes begin.
	Kind() Kind
	// wire lists the command's fields, for writing and for reading.
	wire(x codec)
	// apply checks the guard and, if it holds, changes the state. It may keep slices of the
	// command's bytes only if retainsBytes says so.
	apply(s *State) Result
}

// table lists every command that this version knows.
var table = map[Kind]func() Command{
	KindInit:              func() Command { return new(Init) },
	KindUp:                func() Command { return new(Up) },
	KindDown:              func() Command { return new(Down) },
	KindForget:            func() Command { return new(Forget) },
	KindDrain:             func() Command { return new(Drain) },
	KindMarkOutdated:      func() Command { return new(MarkOutdated) },
	KindRules:             func() Command { return new(Rules) },
	KindRenew:             func() Command { return new(Renew) },
	KindConfigure:         func() Command { return new(Configure) },
	KindLayout:            func() Command { return new(Layout) },
	KindInterests:         func() Command { return new(Interests) },
	KindBudget:            func() Command { return new(Budget) },
	KindReidentify:        func() Command { return new(Reidentify) },
	KindSweep:             func() Command { return new(Sweep) },
	KindSuccession:        func() Command { return new(Succession) },
	KindSucceed:           func() Command { return new(Succeed) },
	KindSettle:            func() Command { return new(Settle) },
	KindRepair:            func() Command { return new(Repair) },
	KindCountMembers:      func() Command { return new(CountMembers) },
	KindHoldBots:          func() Command { return new(HoldBots) },
	KindRemoveBot:         func() Command { return new(RemoveBot) },
	KindGrant:             func() Command { return new(Grant) },
	KindPermit:            func() Command { return new(Permit) },
	KindReleasePermit:     func() Command { return new(ReleasePermit) },
	KindForgetPermit:      func() Command { return new(ForgetPermit) },
	KindReady:             func() Command { return new(Ready) },
	KindEvents:            func() Command { return new(Events) },
	KindLost:              func() Command { return new(Lost) },
	KindFragment:          func() Command { return new(Fragment) },
	KindDone:              func() Command { return new(Done) },
	KindFail:              func() Command { return new(Fail) },
	KindYield:             func() Command { return new(Yield) },
	KindResolveDeadLetter: func() Command { return new(ResolveDeadLetter) },
	KindRegisterHandlers:  func() Command { return new(RegisterHandlers) },
	KindTick:              func() Command { return new(Tick) },
	KindRewind:            func() Command { return new(Rewind) },
	KindPresence:          func() Command { return new(Presence) },
	KindKVBatch:           func() Command { return new(KVBatch) },
	KindRememberAnswers:   func() Command { return new(RememberAnswers) },
	KindKVWrite:           func() Command { return new(KVWrite) },
	KindExpire:            func() Command { return new(Expire) },
	KindLock:              func() Command { return new(Lock) },
	KindUnlock:            func() Command { return new(Unlock) },
	KindFire:              func() Command { return new(Fire) },

	KindDisconnect: func() Command { return new(Disconnect) },
	KindConnect:    func() Command { return new(Connect) },
	KindImport:     func() Command { return new(Import) },
	KindEnlist:     func() Command { return new(Enlist) },
	KindPin:        func() Command { return new(Pin) },

	KindPutClientKey:  func() Command { return new(PutClientKey) },
	KindDropClientKey: func() Command { return new(DropClientKey) },
	KindOpenClient:    func() Command { return new(OpenClient) },
	KindAttachClient:  func() Command { return new(AttachClient) },
	KindTouchClient:   func() Command { return new(TouchClient) },
	KindCloseClient:   func() Command { return new(CloseClient) },
	KindExpireClients: func() Command { return new(ExpireClients) },
	KindBeginClient:   func() Command { return new(BeginClient) },

	KindAllow:           func() Command { return new(Allow) },
	KindOffer:           func() Command { return new(Offer) },
	KindBeginCopy:       func() Command { return new(BeginCopy) },
	KindUpdateCopy:      func() Command { return new(UpdateCopy) },
	KindLeave:           func() Command { return new(Leave) },
	KindAck:             func() Command { return new(Ack) },
	KindRestartConsumer: func() Command { return new(RestartConsumer) },
	KindDropConsumer:    func() Command { return new(DropConsumer) },
	KindReportHazard:    func() Command { return new(ReportHazard) },
	KindDescribeCopy:    func() Command { return new(DescribeCopy) },
	KindEndLingering:    func() Command { return new(EndLingering) },
	KindReportUse:       func() Command { return new(ReportUse) },
	KindReportFindings:  func() Command { return new(ReportFindings) },
	KindStopWorker:      func() Command { return new(StopWorker) },
	KindResumeWorker:    func() Command { return new(ResumeWorker) },
	KindPutDeferral:     func() Command { return new(PutDeferral) },
	KindAddHistory:      func() Command { return new(AddHistory) },

	KindChangePaths:      func() Command { return new(ChangePaths) },
	KindChangeFoundPaths: func() Command { return new(ChangeFoundPaths) },
	KindReportFileLimits: func() Command { return new(ReportFileLimits) },

	KindSetAlertWebhook: func() Command { return new(SetAlertWebhook) },
	KindSetHeartbeat:    func() Command { return new(SetHeartbeat) },

	KindRestartBySetting: func() Command { return new(RestartBySetting) },

	KindNoteFiles:  func() Command { return new(NoteFiles) },
	KindNoteBackup: func() Command { return new(NoteBackup) },

	KindCountSuperseded: func() Command { return new(CountSuperseded) },
	KindReportLoading:   func() Command { return new(ReportLoading) },
	KindReportDrained:   func() Command { return new(ReportDrained) },

	KindReturnWorker:     func() Command { return new(ReturnWorker) },
	KindReportPort:       func() Command { return new(ReportPort) },
	KindPinLeader:        func() Command { return new(PinLeader) },
	KindAnnounceTransfer: func() Command { return new(AnnounceTransfer) },

	KindReportDisk: func() Command { return new(ReportDisk) },

	KindReportSlowDisk: func() Command { return new(ReportSlowDisk) },

	KindReportDiscord: func() Command { return new(ReportDiscord) },
	KindReturnShard:   func() Command { return new(ReturnShard) },

	KindChangeEnv:     func() Command { return new(ChangeEnv) },
	KindAgeSavedFiles: func() Command { return new(AgeSavedFiles) },
	KindSetPlainNames: func() Command { return new(SetPlainNames) },

	KindLaunchPart:  func() Command { return new(LaunchPart) },
	KindJudgeCanary: func() Command { return new(JudgeCanary) },

	KindSetUpWorker:   func() Command { return new(SetUpWorker) },
	KindReportFolder:  func() Command { return new(ReportFolder) },
	KindReportInstall: func() Command { return new(ReportInstall) },
	KindWriteFiles:    func() Command { return new(WriteFiles) },
	KindClaimFiles:    func() Command { return new(ClaimFiles) },
	KindResetFiles:    func() Command { return new(ResetFiles) },
	KindRollback:      func() Command { return new(Rollback) },
	KindEndTrial:      func() Command { return new(EndTrial) },

	KindStartExec:      func() Command { return new(StartExec) },
	KindBeginMigration: func() Command { return new(BeginMigration) },
	KindEndExec:        func() Command { return new(EndExec) },
	KindExecInRelease:  func() Command { return new(ExecInRelease) },

	KindErase:        func() Command { return new(Erase) },
	KindErased:       func() Command { return new(Erased) },
	KindExpireEvents: func() Command { return new(ExpireEvents) },

	KindReportErrors: func() Command { return new(ReportErrors) },

	KindInitCA:        func() Command { return new(InitCA) },
	KindPutJoinToken:  func() Command { return new(PutJoinToken) },
	KindDropJoinToken: func() Command { return new(DropJoinToken) },
	KindEnrol:         func() Command { return new(Enrol) },
	KindReportKeys:    func() Command { return new(ReportKeys) },
	KindRotate:        func() Command { return new(Rotate) },

	KindPutAdminToken:  func() Command { return new(PutAdminToken) },
	KindDropAdminToken: func() Command { return new(DropAdminToken) },
	KindEndLogin:       func() Command { return new(EndLogin) },
	KindSetBotToken:    func() Command { return new(SetBotToken) },
	KindStateHash:      func() Command { return new(StateHash) },
}

// UnknownKindError reports a command of a kind that this version doesn't know. The node that meets it has to stop,
// unless the command is marked as skippable.
type UnknownKindError struct {
	Kind        Kind
	isSkippable bool
}

// Error implements error.
func (e *UnknownKindError) Error() string {
	return fmt.Sprintf("fsm: Raft command of unknown kind %d: "+
		"this node runs an older version than the cluster; upgrade it",
		e.Kind)
}

// NewerRulesError reports rules that this version doesn't implement. The node that meets them has
// to stop.
type NewerRulesError struct{ Rules uint64 }

// Error implements error.
func (e *NewerRulesError) Error() string {
	return fmt.Sprintf(
		"fsm: unsupported rules version %d: this node runs an older version than the cluster; upgrade it", e.Rules)
}

// Encode returns the bytes of cmd, made under the given generation.
func Encode(generation uint64, cmd Command) []byte {
	w := writer{b: bigbuf.Grow(nil, sizeHint(cmd))}
	w.kind(cmd.Kind())
	w.uint(generation)
	cmd.wire(writing(&w))
	return w.b
}

// sizeHint estimates the length of a command's encoding. Batches of events are large, and growing
// the buffer would copy each twice.
func sizeHint(cmd Command) int {
	size := 128
	switch c := cmd.(type) {
	case *Events:
		for i := range c.Evs {
			size += len(c.Evs[i].Raw) + len(c.Evs[i].Slices) + 32
		}
	case *Fragment:
		size += len(c.Data)
	case *WriteFiles:
		size += len(c.Patch)
	case *Ready:
		size += len(c.Raw)
	case *Import:
		for _, e := range c.Evs {
			size += len(e.Raw) + 32
		}
	}
	return size
}

// Decode is the inverse of Encode. Slices of the command refer to b.
func Decode(b []byte) (generation uint64, cmd Command, err error) {
	r := reader{b: b}
	kind, isSkippable := r.kind()
	generation = r.uint()
	if r.err != nil {
		return 0, nil, r.err
	}
	if isSkippable {
		return generation, nil, &UnknownKindError{Kind: kind, isSkippable: true}
	}
	blank, ok := table[kind]
	if !ok {
		return generation, nil, &UnknownKindError{Kind: kind}
	}
	cmd = blank()
	cmd.wire(reading(&r))
	return generation, cmd, r.end()
}
