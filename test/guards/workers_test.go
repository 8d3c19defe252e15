package guards

// workerGuards are those of a bot that botnode runs as a program of its own.
func workerGuards() []guard {
	return []guard{
		{
			name: "workers/past", protects: "A new copy gets the guilds as they were at its position.",
			file: "worker/controller/identify.go",
			cut:  "past, ok = s.Past(b, pos)",
			with: "past, ok = s.Past(b, b.LastPos)",
			pkg:  "proxy",
			test: "TestCopyCatchesUp",
		},
		{
			name: "files/hold-request", protects: "A request waits for the files.",
			file: "worker/controller/files.go",
			cut:  "if onlyReads(r) {",
			with: "if true {",
			pkg:  "proxy",
			test: "TestWhatWaitsForTheFiles",
		},
		{
			name: "files/hold-report", protects: "An event is finished only with its writes.",
			file: "worker/controller/files.go",
			cut:  "h.copies[ack.ID]",
			with: "h.copies[ack.ID+1]",
			pkg:  "proxy",
			test: "TestWhatWaitsForTheFiles",
		},
		{
			name: "files/one-writer", protects: "One node writes the files at a time.",
			file: "fsm/files.go",
			cut:  "(x.hasFiles(cp) || x.hasFiles(next))",
			with: "false",
			test: "TestOneNodeWritesTheFiles",
		},
		{
			name: "files/claim", protects: "A replaced node's cut is refused.",
			file: "fsm/files_write.go",
			cut:  "c.Claim != b.Files.Claim || c.Claim == 0",
			with: "c.Claim == 0",
			test: "TestLateCutAtATakeOver",
		},
		{
			name: "files/unreplicated", protects: "No node starts with outdated files.",
			file: "fsm/files.go",
			cut:  "n.Node.ID != f.Node",
			with: "false",
			test: "TestUnreplicatedFilesKeepTheWorker",
		},
		{
			name: "files/installed", protects: "A node runs only what it has installed.",
			file: "fsm/releases.go",
			cut:  "in.State == InstallDone:",
			with: "in.State <= InstallDone:",
			test: "TestHowADeployEnds",
		},
		{
			name: "workers/cut", protects: "The old copy keeps its events at a deploy.",
			file: "fsm/consumer.go",
			cut:  "cp.State == CopyDraining && pos <= cp.Cut",
			with: "cp.State == CopyDraining && pos > cp.Cut",
			test: "TestEventsHaveOneOwner",
		},
		{
			name: "workers/one-at-a-time", protects: "Without --worker-overlap a copy is gone before the next starts.",
			file: "worker/protocol/overlap.go",
			cut:  "if s.settings.Overlap {",
			with: "if true {",
			test: "TestSuccessorStartsWhenTheOldProcessHasEnded",
		},
		{
			name: "workers/loading", protects: "No event begins before the program has loaded.",
			file: "worker/protocol/cursor.go",
			cut:  "c.isLoading() || !c.beginPaced(e)",
			with: "!c.beginPaced(e)",
			test: "TestStandbyLoadsWhenItTakesOver",
		},
		{
			name: "workers/pace", protects: "Commands that came apart stay apart in Discord's replay.",
			file: "worker/protocol/pace.go",
			cut:  "return e.At - p.readDelay",
			with: "return e.At",
			test: "TestBacklogIsPaced",
		},
		{
			name: "workers/quiet", protects: "A deploy waits while a menu is in use.",
			file: "fsm/consumer_reconcile.go",
			cut:  "return !x.WaitsForQuiet()",
			with: "return true",
			test: "TestRestartWaitsForAQuietMoment",
		},
		{
			name: "workers/muted-ack", protects: "What a muted copy has read isn't finished.",
			file: "fsm/consumer_ack.go",
			cut:  "if cp.Serves() {",
			with: "if cp.State > CopyOffered {",
			test: "TestEventsHaveOneOwner",
		},
		{
			name: "workers/fence", protects: "A copy's requests wait while its node is cut off.",
			file: "worker/protocol/requests.go",
			cut:  "if !c.supervisor.fresh(at) {",
			with: "if c.supervisor == nil {",
			pkg:  "proxy",
			test: "TestCutOffCopyDoesNothing",
		},
		{
			name: "workers/nonce", protects: "A library's random nonce is replaced by the event's.",
			file: "worker/controller/requests.go",
			cut:  "ReplaceNonces: true",
			with: "ReplaceNonces: false",
			pkg:  "proxy",
			test: "TestMatchingByOrder",
		},
		{
			name: "workers/content", protects: "An answer serves only the request that it was given to.",
			file: "discord/rest/match_content.go",
			cut:  "c.sum = body.hash()",
			with: "c.sum = 1",
			pkg:  "proxy",
			test: "TestRerunSendsTheRemainingRows",
		},
		{
			name: "workers/own-nonce", protects: "A bot's own nonce makes one message of two events.",
			file: "discord/rest/match_content.go",
			cut:  "cmp.Or(*first, nonce)",
			with: "cmp.Or(nonce, *first)",
			pkg:  "proxy",
			test: "TestOwnNonceMakesOneMessage",
		},
		{
			name: "workers/private", protects: "A rerun never shows a private answer publicly.",
			file: "discord/rest/late_answer.go",
			cut:  "r.Placeholder = d.Private,",
			with: "r.Placeholder = false,",
			pkg:  "proxy",
			test: "TestRerunAnswersDifferently",
		},
		{
			name: "workers/members", protects: "A copy that catches up gets the members of its position.",
			file: "proxy/members.go",
			cut:  "cmp.Or(stream.Guilds(), frozen)",
			with: "cmp.Or(frozen, stream.Guilds())",
			pkg:  "proxy",
			test: "TestMembersOfThePast",
		},
		{
			name: "workers/answers", protects: "No answer expires while its event waits.",
			file: "fsm/consumer.go",
			cut:  "now = min(now, e.At)",
			with: "now = max(now, e.At)",
			test: "TestAnswersOutlastAnAbsentWorker",
		},
		{
			name: "workers/started", protects: "A program replaces a living one only when it has started.",
			file: "worker/protocol/cursor.go",
			cut:  "if s.loading || s.pong < c.barrier {",
			with: "if s.pong < c.barrier {",
			pkg:  "proxy", test: "TestDeployWaitsForTheProgramsStart",
		},
		{
			name: "workers/held", protects: "A new copy doesn't run what the old one is running.",
			file: "worker/protocol/cursor.go",
			cut:  "mine := v.consumer.Owner(e.Pos) == c.ID",
			with: "mine := me.Serves()",
			pkg:  "test/model", test: "TestScenarios/workers",
		},
		{
			name: "workers/refused", protects: "An event whose request was refused is left to the next copy.",
			file: "worker/protocol/cursor.go",
			cut:  "if !ok || c.open[i].refused {",
			with: "if !ok {",
			pkg:  "test/model", test: "TestScenarios/workers",
		},
		{
			name: "workers/last-ack", protects: "What a stopped copy has finished doesn't run again.",
			file: "worker/protocol/stop.go",
			cut:  "c.call = h.propose(c.ack())",
			with: "c.call = nil",
			pkg:  "test/model", test: "TestScenarios/workers",
		},
		{
			name: "workers/exclusive", protects: "A copy is gone only when its processes have ended.",
			file: "worker/protocol/stop.go",
			cut:  "return c.endProcesses()",
			with: "return c.endProcesses() && false",
			pkg:  "test/model", test: "TestScenarios/workers",
		},
		{
			name: "workers/sweep", protects: "A copy that its node doesn't know is removed.",
			file: "worker/protocol/host.go",
			cut:  "!slices.Contains(h.known, cp.ID)",
			with: "false",
			pkg:  "test/model", test: "TestScenarios/workers",
		},
	}
}

// conversationGuards are those of hand-over, lingering and deferring, which the model notices.
func conversationGuards() []guard {
	guards := []guard{
		{
			name: "conversations/pause", protects: "A successor starts only when the jobs are paused.",
			file: "worker/protocol/handover.go",
			cut:  "return !c.hasPaused() && !c.pauseIsOverdue()",
			with: "return false",
		},
		{
			name: "conversations/called-off", protects: "A start waits for the end of one that was called off.",
			file: "worker/protocol/handover.go",
			cut:  "return !c.served\n",
			with: "return false\n",
		},
		{
			name: "conversations/click", protects: "A click runs in the copy that wrote its message.",
			file: "worker/protocol/routing.go",
			cut:  "o.lastWrite(in) > writer.lastWrite(in)",
			with: "o.lastWrite(in) < writer.lastWrite(in)",
		},
		{
			name: "conversations/voice", protects: "A guild stays with the copy that has joined its voice channel.",
			file: "worker/protocol/routing.go",
			cut:  "if o.hasVoice(e.Guild) {",
			with: "if false {",
		},
		{
			name: "conversations/delegated", protects: "What a delegate runs doesn't run again when its owner stops.",
			file: "worker/protocol/report.go",
			cut:  "!c.leavesToDelegate(e)",
			with: "true",
		},
		{
			name: "conversations/taken-back", protects: "The owner runs an event whose delegate has died.",
			file: "worker/protocol/routing.go",
			cut:  "(e.run.finished || d.isLastRun(e.run))",
			with: "(e.run.finished || d.phase != serving)",
		},
		{
			name: "conversations/feed", protects: "A lingering copy's collectors get the events of others.",
			file: "worker/protocol/routing.go",
			cut:  "c.send(e, fed)",
			with: "c.send(e, muted)",
		},
		{
			name: "conversations/lingers", protects: "A copy stays while it awaits a user.",
			file: "worker/protocol/linger.go",
			cut:  `count(waits, "open conversation")`,
			with: `count(0, "open conversation")`,
		},
		{
			name: "conversations/guess", protects: "A deferral is private in doubt.",
			file: "internal/deferral/interaction.go",
			cut:  "h != AnsweredPublicly",
			with: "h == AnsweredPrivately",
		},
		{
			name: "conversations/deferred-runs", protects: "A deferred interaction runs however late.",
			file: "worker/protocol/cursor.go",
			cut:  "limit = deferredLife.Milliseconds()",
			with: "limit = staleAfter.Milliseconds()",
		},
		{
			name: "conversations/in-time", protects: "A slow command is deferred in time.",
			file: "worker/protocol/deferrals.go",
			cut:  "d.due(d.at.Now+after-age)",
			with: "d.due(d.at.Now+2*after-age)",
		},
	}
	for i := range guards {
		guards[i].pkg, guards[i].test = "test/model", "TestConversations"
	}
	return guards
}
