package guards

// absenceGuards are those of what a worker gets of the time in which it was away.
func absenceGuards() []guard {
	return []guard{
		{
			name: "absences/muted", protects: "An event of an absence calls no listener.",
			file: "worker/protocol/absence.go",
			cut:  "isMissed := a.has(e) && !a.runsLate(v, e)",
			with: "isMissed := false",
			test: "TestWhichEventsOfAnAbsenceRun",
		},
		{
			name: "absences/payments", protects: "An entitlement of an absence runs.",
			file: "worker/protocol/absence.go",
			cut:  "|| isPayment(e)",
			with: "|| false",
			test: "TestWhichEventsOfAnAbsenceRun",
		},
		{
			name: "absences/short-pause", protects: "A bot that was paused only briefly gets every event.",
			file: "worker/protocol/absence.go",
			cut:  "millis(now.at.Wall-a.freshAt) > longestShortPause",
			with: "true",
			test: "TestBotThatWasNotAwayGetsEveryEvent",
		},
		{
			name: "absences/long-pause", protects: "A long pause is an absence.",
			file: "worker/protocol/absence.go",
			cut:  "a.end = now",
			with: "_ = now",
			test: "TestWhatDiscordReplaysOfAnAbsenceIsMissed",
		},
		{
			name:     "absences/late-commit",
			protects: "A message of an absence is muted though it is committed after the login.",
			file:     "worker/protocol/absence.go",
			cut:      "(mayHaveWaited || millis",
			with:     "(mayHaveWaited && false || millis",
			test:     "TestMessageOfAnAbsenceIsMissedThoughItsCommitIsLate",
		},
		{
			name: "absences/standby", protects: "A standby runs only the last second before its take-over.",
			file: "worker/protocol/absence.go",
			cut:  "a.end.pos = e.Pos",
			with: "_ = e",
			test: "TestStandbyTakesOverOnlyWhatIsNew",
		},
		{
			name: "absences/reruns", protects: "With reruns, an interrupted event runs again.",
			file: "worker/protocol/absence.go",
			cut:  "if a.isRerun(v, e) || a.cannotWait(e) {",
			with: "if a.cannotWait(e) {",
			test: "TestInterruptedEventRunsAgainOnlyWithReruns",
		},
		{
			name: "absences/outcome", protects: "A command whose deferral Discord may not have got doesn't run late.",
			file: "worker/protocol/stale.go",
			cut:  "record.MayBeDeferred() && record.Outcome != deferral.Unsent",
			with: "record.MayBeDeferred()",
			test: "TestClientGetsAnOldCommandOnlyIfItsDeferralWasAccepted",
		},
		{
			name: "absences/click", protects: "No node defers a click while the bot is away.",
			file: "worker/protocol/deferrals.go",
			cut:  "(mayWait && replay != link.ReplayNone)",
			with: "replay != link.ReplayNone",
			test: "TestWhichEventsOfAnAbsenceRun",
		},
		{
			name: "absences/form", protects: "Only the process that has opened a form has it deferred.",
			file: "worker/protocol/deferrals.go",
			cut:  "c.interactions.menus.lastWrite(in) > 0 && (e == nil",
			with: "(e == nil",
			test: "TestOnlyTheCopyThatHasOpenedAFormDefersIt",
		},
		{
			name: "absences/at-once", protects: "New events don't wait for the program to load.",
			file: "worker/protocol/startup.go",
			cut:  "(!l.isLoading() || !l.copy.ReplaysAll())",
			with: "!l.isLoading()",
			test: "TestOnlySlashCommandsWaitForTheLoading",
		},
		{
			name: "absences/own-order", protects: "A new command waits behind those of its user.",
			file: "worker/protocol/queue.go",
			cut:  "e.isQueued || !showsThinking(v, in)",
			with: "true",
			test: "TestNewCommandWaitsOnlyBehindThoseOfItsUser",
		},
		{
			name: "absences/drain", protects: "A draining copy leaves only slash commands to its successor.",
			file: "worker/protocol/delivery.go",
			cut:  "(d.copy.ReplaysAll() && d.takesNoMoreCommands(v))",
			with: "d.takesNoMoreCommands(v)",
			test: "TestDrainingCopyLeavesOnlySlashCommands",
		},
	}
}
