package fsm

import "reflect"

// commandTable lists every command that this version knows, with its kind and the rules that added it.
//
// Kinds are part of the log format: they are never reused, and golden bytes in the tests hold their encoding. An older
// node would stop at a kind that it doesn't know. So a command has no effect, and must not be proposed, until its rules
// are in force.
var commandTable = []*commandRow{
	rowOf[Init](1, 0),
	rowOf[Up](2, 0),
	rowOf[Down](3, 0),
	rowOf[Forget](4, 0),
	rowOf[Drain](5, 0),
	rowOf[Rules](6, 0),
	rowOf[Renew](7, 0),
	rowOf[MarkOutdated](9, RulesOutdated),
	rowOf[Configure](10, 0),
	rowOf[Layout](11, 0),
	rowOf[Interests](12, 0),
	rowOf[Budget](13, 0),
	rowOf[Reidentify](14, 0),
	rowOf[Sweep](15, 0),
	rowOf[Succession](16, 5),
	rowOf[Succeed](17, 5),
	rowOf[Settle](18, 5),
	rowOf[RemoveBot](19, 7),
	rowOf[Grant](20, 0),
	rowOf[Permit](21, 0),
	rowOf[ReleasePermit](22, 0),
	rowOf[ForgetPermit](140, rulesOldPermits),
	rowOf[Ready](23, 0),
	rowOf[Events](24, 0),
	rowOf[Lost](25, 0),
	rowOf[Fragment](27, 6),
	rowOf[Done](30, 0),
	rowOf[Fail](31, 0),
	rowOf[Yield](103, rulesSlowWork),
	rowOf[ResolveDeadLetter](32, 0),
	rowOf[RegisterHandlers](33, 0),
	rowOf[Tick](34, 0),
	rowOf[Presence](35, 0),
	rowOf[Rewind](36, 7),
	rowOf[KVWrite](40, 0),
	rowOf[Expire](41, 0),
	rowOf[Lock](42, 0),
	rowOf[Unlock](43, 0),
	rowOf[Fire](44, 5),
	rowOf[KVBatch](45, 7),
	rowOf[RememberAnswers](46, rulesAnswers),

	// Shards that an operator connects by hand.
	rowOf[Disconnect](28, 0),
	rowOf[Connect](29, 0),
	rowOf[Import](50, 0),
	rowOf[Enlist](8, 0),
	rowOf[Pin](26, 0),

	// The proxy's clients.
	rowOf[PutClientKey](60, 0),
	rowOf[DropClientKey](61, 0),
	rowOf[OpenClient](62, 0),
	rowOf[AttachClient](63, 0),
	rowOf[TouchClient](64, 0),
	rowOf[CloseClient](65, 0),
	rowOf[ExpireClients](66, 0),
	rowOf[BeginClient](67, 5),

	// Consumers: workers, and clients that catch up.
	rowOf[Offer](90, rulesConsumers),
	rowOf[BeginCopy](91, rulesConsumers),
	rowOf[UpdateCopy](92, rulesConsumers),
	rowOf[Leave](93, rulesConsumers),
	rowOf[Ack](94, rulesConsumers),
	rowOf[RestartConsumer](95, rulesConsumers),
	rowOf[DropConsumer](96, rulesConsumers),
	rowOf[ReportHazard](97, rulesHazards),
	rowOf[DescribeCopy](98, rulesLinger),
	rowOf[EndLingering](99, rulesLinger),
	rowOf[ReportUse](120, RulesQuietWait),
	rowOf[ReportFindings](121, rulesFindings),
	rowOf[StopWorker](122, rulesStop),
	rowOf[ResumeWorker](123, rulesStop),
	rowOf[Allow](126, RulesInterruptions),
	rowOf[CountSuperseded](68, rulesSuperseded),
	rowOf[ReportLoading](131, rulesLoading),
	rowOf[ReportDrained](141, rulesDrainsOn),

	// The node on which a worker runs, and the leadership that follows it.
	rowOf[ReturnWorker](76, RulesHome),
	rowOf[ReportPort](77, RulesHome),
	rowOf[PinLeader](78, RulesHome),
	rowOf[AnnounceTransfer](79, RulesHome),

	// A restart of a worker because of its memory, or on a schedule.
	rowOf[RestartBySetting](88, rulesSettings),

	// Interactions that the nodes defer.
	rowOf[PutDeferral](110, rulesDefer),
	rowOf[AddHistory](111, rulesDefer),

	// A worker's files and releases.
	rowOf[SetUpWorker](112, rulesFiles),
	rowOf[ReportFolder](113, rulesFiles),
	rowOf[ReportInstall](114, rulesFiles),
	rowOf[WriteFiles](115, rulesFiles),
	rowOf[ClaimFiles](116, rulesFiles),
	rowOf[ResetFiles](117, rulesFiles),
	rowOf[Rollback](118, rulesFiles),
	rowOf[EndTrial](119, rulesFiles),

	// The commands that an operator runs where a worker's files are.
	rowOf[StartExec](51, rulesExecs),
	rowOf[BeginMigration](52, rulesExecs),
	rowOf[EndExec](53, rulesExecs),
	rowOf[ExecInRelease](107, rulesExecInRelease),

	// The list of a worker's replicated paths.
	rowOf[ChangePaths](124, RulesClusterPaths),
	rowOf[ReportFileLimits](125, RulesClusterPaths),
	rowOf[ChangeFoundPaths](147, rulesFoundFiles),
	rowOf[ReportTies](164, rulesFoundFiles),

	// The earlier versions of a worker's files.
	rowOf[AgeSavedFiles](89, RulesSavedFiles),

	// The disk on which a node runs a worker.
	rowOf[ReportDisk](59, rulesFullDisk),

	// The disk of a node's log.
	rowOf[ReportSlowDisk](130, rulesSlowDisk),

	// What Discord refuses to one node.
	rowOf[ReportDiscord](69, rulesLackOfDiscord),
	rowOf[ReturnShard](55, rulesRefusedResume),

	// A worker's environment variables.
	rowOf[ChangeEnv](56, rulesEnv),
	rowOf[SetPlainNames](108, rulesPlainNames),

	// Where a bot's alerts and its heartbeat go.
	rowOf[SetAlertWebhook](109, rulesSettings),
	rowOf[SetHeartbeat](105, rulesSettings),

	// The parts of a worker.
	rowOf[LaunchPart](57, RulesParts),
	rowOf[JudgeCanary](58, RulesParts),

	// Erasing what is old, or a user's or a guild's.
	rowOf[Erase](100, rulesErasure),
	rowOf[Erased](101, rulesErasure),
	rowOf[ExpireEvents](102, rulesErasure),

	// Corrections of the caches.
	rowOf[Repair](37, rulesRepair),
	rowOf[CountMembers](38, rulesRepair),

	// The cluster's newest backups.
	rowOf[NoteBackup](104, RulesBackupFacts),
	rowOf[NoteFiles](148, rulesOwnBackups),

	// The list of a bot's errors.
	rowOf[ReportErrors](106, rulesErrors),
	rowOf[NoteOutcomes](151, RulesTrials),
	rowOf[PutTrial](152, RulesTrials),

	// Certificates and the cluster's secret.
	rowOf[InitCA](70, 2),
	rowOf[PutJoinToken](71, 2),
	rowOf[DropJoinToken](72, 2),
	rowOf[Enrol](73, 2),
	rowOf[ReportKeys](74, 2),
	rowOf[Rotate](75, 2),

	// Admin tokens, the bots' tokens, and state hashes.
	rowOf[PutAdminToken](80, 2),
	rowOf[DropAdminToken](81, 2),
	rowOf[EndLogin](150, rulesLogouts),
	rowOf[SetBotToken](83, 2),
	rowOf[StateHash](85, 2),
	rowOf[HoldBots](86, RulesHoldBots),
}

type commandRow struct {
	kind  Kind
	rules uint64
	blank func() Command
}

// commandPointer is a pointer to T that is a Command.
type commandPointer[T any] interface {
	*T
	Command
}

func rowOf[T any, P commandPointer[T]](kind Kind, rules uint64) *commandRow {
	return &commandRow{kind: kind, rules: rules, blank: func() Command { return P(new(T)) }}
}

var rowsByKind, rowsByType = indexCommands()

func indexCommands() (byKind map[Kind]*commandRow, byType map[reflect.Type]*commandRow) {
	byKind = make(map[Kind]*commandRow)
	byType = make(map[reflect.Type]*commandRow)
	for _, row := range commandTable {
		byKind[row.kind] = row
		byType[reflect.TypeOf(row.blank())] = row
	}
	return byKind, byType
}

// KindOf returns the number with which a command's bytes begin.
func KindOf(cmd Command) Kind { return rowsByType[reflect.TypeOf(cmd)].kind }

func rulesOf(cmd Command) uint64 { return rowsByType[reflect.TypeOf(cmd)].rules }
