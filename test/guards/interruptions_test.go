package guards

// interruptionGuards keep a worker's listener from being called twice, and have its user told of an interruption.
func interruptionGuards() []guard {
	return []guard{
		{
			name: "interruptions/allowance", protects: "An event begins only if the cluster knows that it may.",
			file: "worker/protocol/waits.go",
			cut:  "!d.isAllowed(v, e.Pos, d.isPaced(e) && (again || d.pace.isReplaying()))",
			with: "false",
			pkg:  "test/model", test: "TestListenersRunOnce/workers",
		},
		{
			name: "interruptions/allowance-first", protects: "An event waits until its allowance has committed.",
			file: "worker/protocol/allowance.go",
			cut:  "a.lastBegun))\n\t}\n\treturn false",
			with: "a.lastBegun))\n\t}\n\treturn true",
			test: "TestAllowanceFollowsABacklog",
		},
		{
			name: "interruptions/lost-copy", protects: "What a lost copy was allowed to begin doesn't run again.",
			file: "fsm/consumer_interruptions.go",
			cut:  "c.merge(after)",
			with: "",
			pkg:  "test/scenario", test: "TestInterruptedCommand/default,_lost_node",
		},
		{
			name: "interruptions/restarted-node", protects: "A node that restarts has lost its copy too.",
			file: "fsm/consumer_reconcile.go",
			cut:  "b.loseCopy(c, cp, why)",
			with: "",
			pkg:  "test/model", test: "TestListenersRunOnce/workers",
		},
		{
			name: "interruptions/late-allow", protects: "An Allow that commits late doesn't replace a newer one.",
			file: "fsm/consumer_allowance.go",
			cut:  " || c.Seq <= cp.Allowance.Seq",
			with: "",
			test: "TestLateAllowHasNoEffect",
		},
		{
			name: "interruptions/doubt", protects: "An event that may have begun counts as begun when its copy stops.",
			file: "worker/protocol/workerstop.go",
			cut:  "l.copy.delivery.countDoubtfulAsBegun()",
			with: "",
			pkg:  "test/model", test: "TestListenersRunOnce/workers",
		},
		{
			name: "interruptions/awaited-notice", protects: "A user who waits for a process that ends gets the notice.",
			file: "fsm/consumer_interruptions.go",
			cut:  "b.makeNoticeDue(awaited.token.deferralName(), awaited.At)",
			with: "",
			pkg:  "test/scenario", test: "TestInterruptedCommand/default,_killed_process",
		},
		{
			name: "interruptions/unreported-notice", protects: "A command that no node has reported gets the notice.",
			file: "fsm/consumer_interruptions.go",
			cut:  "b.makeNoticeDue(deferralNameOf(e), e.At)",
			with: "",
			pkg:  "test/scenario", test: "TestInterruptedCommand/default,_node_lost_before_any_report",
		},
		{
			name: "interruptions/keyed", protects: "A program that asks for its events' keys keeps its reruns.",
			file: "worker/protocol/reruns.go",
			cut:  "return !c.addons.programUsesKeys",
			with: "return true",
			pkg:  "test/scenario", test: "TestInterruptedCommand/with_keys,_killed_process",
		},
	}
}
