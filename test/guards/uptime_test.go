package guards

// uptimeGuards keep botnode from being the reason why a sound worker is down.
func uptimeGuards() []guard {
	return []guard{
		{
			name: "uptime/only-voter", protects: "The only voter stays fresh, however slow it is.",
			file: "shard/fresh.go",
			cut:  "return now + m.o.Timing.Fresh",
			with: "return until",
			test: "TestOnlyVoterStaysFresh",
		},
		{
			name: "uptime/needed-disk", protects: "A node that the cluster can't do without waits for a disk that hangs.",
			file: "consensus/guard.go",
			cut:  "if w.left > 1 || !w.isExcused() {",
			with: "if w.left > 0 {",
			test: "TestNeededNodeOutwaitsItsDisk",
		},
		{
			name: "uptime/slow-disk", protects: "A leader with a slow disk hands over.",
			file: "consensus/slowline.go",
			cut:  "case disk.IsSlow && r.othersAreMajority(r.appendsQuickly):",
			with: "case disk.IsSlow && false:",
			test: "TestLeaderWithASlowDiskHandsOver",
		},
		{
			name: "uptime/stall", protects: "A node that is silent for a moment keeps its worker.",
			file: "shard/protocol/leader_maintenance.go",
			cut:  "&& l.mayComeBack(now, b, cp.Node) {",
			with: "&& false {",
			test: "TestHowLongASilentNodeKeepsItsWorker",
		},
		{
			name: "uptime/never-fresh", protects: "A node that is heard, but can't act, loses its worker.",
			file: "shard/protocol/leader_workerwait.go",
			cut:  "lastContact = min(lastContact, quiet.since)",
			with: "_ = quiet",
			test: "TestHowLongASilentNodeKeepsItsWorker",
		},
		{
			name: "uptime/irreplaceable", protects: "A silent node keeps a worker that no other node can run.",
			file: "shard/protocol/leader_maintenance.go",
			cut:  "!isReplaceable && cp.State == fsm.CopyActive",
			with: "!isReplaceable && false",
			test: "TestLeaderRemovesASilentNodesWorkerOnlyForAnother",
		},
		{
			name: "uptime/starved", protects: "A worker isn't moved between nodes that all stall.",
			file: "shard/protocol/leader_silence.go",
			cut:  "+starvedWait",
			with: "",
			test: "TestLeaderRemovesASilentNodesWorkerOnlyForAnother",
		},
		{
			name: "uptime/full-disk", protects: "A worker moves to a disk that has room.",
			file: "fsm/consumer_reconcile.go",
			cut:  " || x.leavesHandicap(cp)",
			with: "",
			test: "TestWorkerLeavesAFullDiskOnlyForABetterOne",
		},
		{
			name: "uptime/full-disk-data", protects: "A full disk doesn't part a worker from its only data.",
			file: "fsm/workerhandicap.go",
			cut:  " || len(n.WrittenFiles()) > 0",
			with: "",
			test: "TestWorkerLeavesAFullDiskOnlyForABetterOne",
		},
		{
			name: "uptime/full-disk-return", protects: "A worker that fails elsewhere may run on a full disk.",
			file: "fsm/workerhandicap.go",
			cut:  " && !there.hasFailedToTakeOver",
			with: "",
			test: "TestWorkerThatFailsElsewhereReturnsToAFullDisk",
		},
		{
			name: "uptime/old-error", protects: "An error that the old release has had rolls no canary back.",
			file: "fsm/errorlist_trial.go",
			cut:  " && !t.oldReleaseHasHad(b.Errors(), g)",
			pkg:  "worker/protocol",
			with: "",
			test: "TestVerdictOfACanary",
		},
		{
			name: "uptime/old-silence", protects: "A command that the old release doesn't answer rolls no canary back.",
			file: "fsm/errorlist_trial.go",
			cut:  " && !old.IsLate",
			pkg:  "node/errorlist",
			with: "",
			test: "TestVerdictOnNewCode",
		},
		{
			name: "uptime/lasting-canary", protects: "A stop doesn't give an untried release to all parts.",
			file: "fsm/workerparts_rollout.go",
			cut:  "x.s.hasRules(rulesLastingCanary)",
			with: "false",
			test: "TestACanaryOutlastsTheEndOfAllParts",
		},
		{
			name: "uptime/route-ban", protects: "Cloudflare's ban of one route stops no other.",
			file: "discord/rest/bans.go",
			cut:  "if len(b.inARow) >= routesOfAddressBan {",
			with: "if len(b.inARow) >= 1 {",
			test: "TestBanStopsOnlyItsRoute",
		},
		{
			name: "uptime/voice-ghost", protects: "A new process can join the voice channel of the old one.",
			file: "worker/protocol/voiceghost.go",
			cut:  "if !j.supervisor.isInVoice(b, guild) {",
			with: "if true {",
			test: "TestGhostLeavesBeforeTheNewCopyJoins",
		},
	}
}
