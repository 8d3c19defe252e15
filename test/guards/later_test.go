package guards

// laterGuards are those of what bots do later: timers, announcements and questions.
func laterGuards() []guard {
	return []guard{
		{
			name: "later/step-claim", protects: "A step with AtMostOnce isn't called by a second run.",
			file: "discord/rest/step.go",
			cut:  "return ErrInterrupted",
			with: "return nil",
			pkg:  "test/scenario/author", test: "TestStepAtMostOnce",
		},
		{
			name: "later/step-names", protects: "A run that skips a step doesn't give its requests' names to others.",
			file: "discord/rest/sequence.go",
			cut:  `p.Route += " " + s.Step`,
			with: "",
			pkg:  "test/scenario/author", test: "TestRequestsAreNamedByTheirStep",
		},
		{
			name: "later/step-answer", protects: "A step's answer to an interaction counts in a run that skips the step.",
			file: "discord/rest/step.go",
			cut:  "r.OnSkip(note.Body)",
			with: "r.OnSkip(note.Body[:0])",
			pkg:  "test/scenario/author", test: "TestAnswerInAStepCountsAfterAKill",
		},
		{
			name: "later/step-upgrade", protects: "An event's requests keep their names across an upgrade.",
			file: "fsm/step_names.go",
			cut:  "b.keepOldNames()",
			with: "_ = b",
			test: "TestEventFromBeforeAnUpgradeKeepsItsNames",
		},
		{
			name: "later/yielded", protects: "An entry that is on its way to another node doesn't begin here.",
			file: "shard/protocol/lanes_yield.go",
			cut:  "t.phase = yielded",
			with: "t.phase = waiting",
			test: "TestWhatWaitsFollowsItsShard",
		},
		{
			name: "later/taken-back", protects: "A timer that was replaced or cancelled doesn't run, though it has fired.",
			file: "fsm/timers.go",
			cut:  "b.cancelFired(s, e)\n",
			with: "_ = e\n",
			test: "TestRewrittenTimers", cheap: true,
		},
		{
			name: "later/given-up", protects: "The dead letter of a timer goes when the timer is set again: nodes would come to differ.",
			file: "fsm/journal.go",
			cut:  "j.fired.add(d.Entry)",
			with: "_ = d.Entry",
			test: "TestGivenUpTimers",
		},
		{
			name: "later/one-counts", protects: "Who takes a timer back while its function runs is told so.",
			file: "fsm/timers.go",
			cut:  "if e := b.journal.fired[key]; e != nil && !there {",
			with: "if e := b.journal.fired[key]; e != nil && there {",
			pkg:  "test/scenario/author", test: "TestTakenBackWhileItRuns",
		},
		{
			name: "later/own-question", protects: "A bot's question isn't the answer to itself.",
			file: "questions.go",
			cut:  "return !m.Author.Bot && isWritten",
			with: "return m.Author.ID != 0 && isWritten",
			pkg:  "test/scenario/author", test: "TestAnyoneMayAnswer",
		},
		{
			name: "later/deferred", protects: "An announced answer is shown, though an earlier run of the handler has deferred it.",
			file: "deliver.go",
			cut:  "case c.answeredBefore():",
			with: "case c.answeredBefore() && a.Edit:",
			pkg:  "test/scenario/author", test: "TestAnnouncedAfterAnEarlierRunDeferred",
		},
		{
			name: "later/announced-update", protects: "An announcement tells the result of an Update that is stored.",
			file: "announce.go",
			cut:  "c.kv.txn.DependOnUpdates()",
			with: "_ = c.kv.txn",
			pkg:  "test/scenario/author", test: "TestAnnouncedUpdatesAreThoseStored",
		},
		{
			name: "later/last-update", protects: "A message ends at its last committed update.",
			file: "internal/author/updates/updates.go",
			cut:  "r.Overlapped = len(r.Open) > 0",
			with: "",
			pkg:  "test/scenario/author", test: "TestOvertakenUpdateKeepsWhatTheLaterOneLeaves",
		},
		{
			name:     "later/unshown-question",
			protects: "A message doesn't answer a question that Discord is about to refuse.",
			file:     "questions.go",
			cut:      "if !sending {",
			with:     "if !sending || c != nil {",
			pkg:      "test/scenario/author", test: "TestRefusedQuestionEndsUnanswered",
		},
	}
}
