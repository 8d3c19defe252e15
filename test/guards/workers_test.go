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
	}
}
