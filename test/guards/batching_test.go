package guards

// batchingGuards are those of events that wait for each other.
func batchingGuards() []guard {
	return []guard{
		{
			name: "batching/interaction", protects: "An interaction doesn't wait for other events.",
			file: "shard/protocol/owner_delay.go",
			cut:  "case delay <= 0, e.Type == discord.EventInteractionCreate, isReply(e.Type):",
			with: "case delay <= 0, isReply(e.Type):",
			test: "TestOwnerLetsEventsWait",
		},
		{
			name: "batching/age", protects: "An interaction doesn't seem as old as the events before it.",
			file: "shard/protocol/owner_delay.go",
			cut:  "return batch[max(i, 0)].at",
			with: "return batch[min(max(i, 0), 0)].at",
			test: "TestOwnerGivesAnInteractionItsOwnAge",
		},
		{
			name: "batching/blank", protects: "A presence without its data reaches nobody.",
			file: "fsm/events.go",
			cut:  "if !s.blank(e) && ",
			with: "if ",
			test: "TestBlankPresenceOnlyCounts",
		},
		{
			name: "batching/present", protects: "A linearizable read of a cache has the events that waited.",
			file: "admin/request.go",
			cut:  "q.commitEvents(q.Context())",
			with: "_ = q.Context()",
			pkg:  "node/lab",
			test: "TestLinearizableReadGetsWhatWaits",
		},
	}
}
