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
			name: "workers/cut", protects: "The old copy keeps its events at a deploy.",
			file: "fsm/consumer.go",
			cut:  "cp.State == CopyDraining && pos <= cp.Cut",
			with: "cp.State == CopyDraining && pos > cp.Cut",
			test: "TestEventsHaveOneOwner",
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
			test: "TestRepeatedRunSendsTheSame",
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
			cut:  "if s.busy || s.pong < c.barrier {",
			with: "if s.pong < c.barrier {",
			pkg:  "test/model", test: "TestScenarios/workers",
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
