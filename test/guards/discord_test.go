package guards

// discordGuards are those of what is sent to Discord: once, within its limits, and
// nothing that ends a session.
func discordGuards() []guard {
	return []guard{
		{
			name: "close-codes/echo", protects: "A close frame of Discord's isn't echoed: its 1000 or 1001, sent back, would end the session.",
			file: "discord/gateway/handshake.go",
			cut:  "ws.SetCloseHandler(func(int, string) error { return nil })",
			with: "ws.SetCloseHandler(nil)",
			test: "TestAReceivedCloseIsNotEchoed",
		},
		{
			name: "dedupe/nonce-event", protects: "Two events have two nonces, although Discord numbers the events of each session from 1.",
			file: "discord/rest/nonce.go",
			cut:  "{p.Bot, p.SID, p.Handler,",
			with: "{p.Bot, \"\", p.Handler,",
			test: "TestNonce",
		},
		{
			name: "answers/outlast", protects: "A request on the wire is finished after its handler has given up.",
			file: "discord/rest/replay_answers.go",
			cut:  "context.WithCancel(context.WithoutCancel(c.original.Context()))",
			with: "context.WithCancel(c.original.Context())",
			test: "TestRequestOutlastsItsCaller",
		},
		{
			name: "answers/dead-letter", protects: "A dead letter keeps its answers for its retry.",
			file: "fsm/remembered_answers.go",
			cut:  "return dead ||",
			with: "return dead && pos == 0 ||",
			test: "TestHowLongAnswersAreKept",
		},
		{
			name: "answers/author", protects: "A user's message doesn't pass for the bot's by its nonce.",
			file: "fsm/remembered_answers_commands.go",
			cut:  "b.cache.IsOwnMessage(e.Raw, e.Slices)",
			with: "len(e.Raw) > 0",
			test: "TestHowLongAnswersAreKept",
		},
		{
			name: "dedupe/nonce-order", protects: "Two messages of one turn to one channel have two nonces, by the order of the calls.",
			file: "discord/rest/sequence.go",
			cut:  "s.ordinals[p.Method+\" \"+p.Route]++",
			with: "s.ordinals[p.Method+\" \"+p.Route] += 0",
			test: "TestAttemptsRepeatTheirNonces",
		},
		{
			name: "dedupe/unknown-outcome", protects: "A request that may have acted isn't sent again if a second one would act twice.",
			file: "discord/rest/retry.go",
			cut:  "repeatIsHarmless := c.safe || unsent",
			with: "repeatIsHarmless := c.safe || !unsent",
			test: "TestRetries",
		},
		{
			name: "dedupe/answered", protects: "A repeated answer to an interaction (40060) counts as success.",
			file: "internal/author/restclient/answer.go",
			cut:  "case code == rest.CodeAcknowledged && !t.run.callbacks[req.URL.Path]:",
			with: "case code == rest.CodeAcknowledged && t.run.callbacks[req.URL.Path]:",
			pkg:  "test/scenario/author", test: "TestAnswerOfUnknownOutcomeIsRepeated",
		},
		{
			name: "deferral/round-trip", protects: "A deferral arrives in time although Discord is far.",
			file: "internal/events/deferral/distance.go",
			cut:  "AnswerWindow-margin-d.RoundTrip",
			with: "AnswerWindow-margin",
			pkg:  "proxy", test: "TestDeferralArrivesInTimeFromAfar",
		},
		{
			name: "deferral/age", protects: "A deferral arrives in time although its event came late.",
			file: "internal/events/deferral/distance.go",
			cut:  "return min(limit, inTime) - ageWhenRead",
			with: "return min(limit, inTime) - 0*ageWhenRead",
			pkg:  "test/scenario/author", test: "TestHandlerIsDeferredInTimeFromAfar",
		},
		{
			name: "deferral/clock", protects: "A clock that is ahead has no answer in time deferred.",
			file: "discord/rest/distance.go",
			cut:  "d.ClockLead = mostLead",
			with: "d.ClockLead = 0",
			pkg:  "proxy", test: "TestAnswerInTimeIsLeftAlone",
		},
		{
			name: "expiry/refused", protects: "A command that has expired during an outage takes no effect.",
			file: "expiry.go",
			cut:  "disgorest.IsJSONErrorCode(err, rest.CodeUnknownInteraction)",
			with: "disgorest.IsJSONErrorCode(nil, rest.CodeUnknownInteraction)",
			pkg:  "test/scenario/author", test: "TestInteractionsOfAnOutageTakeNoEffect",
		},
		{
			name: "expiry/commit", protects: "A command that expires during its run takes no effect.",
			file: "expiry.go",
			cut:  "len(c.answers) > 0 && !c.api.Answered()",
			with: "len(c.answers) < 0 && !c.api.Answered()",
			pkg:  "test/scenario/author", test: "TestAnInteractionThatExpiresDuringItsRunTakesNoEffect",
		},
		{
			name: "expiry/stall", protects: "A command whose commit outlasts a stall doesn't fail for its user.",
			file: "deferral.go",
			cut:  "rest.Ungated(rest.Safe(",
			with: "rest.Safe(rest.Safe(",
			pkg:  "test/scenario/author", test: "TestNoFailedCommandCommitsWhenTheMajorityStalls",
		},
		{
			name: "expiry/clock", protects: "A clock that is behind doesn't make an expired command look new.",
			file: "internal/events/deferral/distance.go",
			cut:  "at.Sub(id.Time()) - d.ClockLead + d.Uncertainty",
			with: "at.Sub(id.Time()) - d.ClockLead",
			pkg:  "test/scenario/author", test: "TestALateInteractionIsPaidOnlyIfItIsAnswered",
		},
		{
			name: "deferral/clicked-follow-up", protects: "A click on a late answer names the answer's command.",
			file: "proxy/content.go",
			cut:  `deferral.CompleteMessage(e.Raw, "message")`,
			with: "deferral.CompleteMessage(e.Raw)",
			pkg:  "proxy", test: "TestFollowUpInPlaceOfTheAnswerNamesItsCommand",
		},
		{
			name: "limiter/death", protects: "What a dead leader may have sent is unknown: its successor has one request of a bucket go first.",
			file: "discord/rest/cluster_leader.go",
			cut:  "if len(c.missing) > 0 || c.handedOnTerm < c.previousTerm {",
			with: "if c.handedOnTerm > c.leader.Term {",
			test: "TestANewLeaderAsksWithOneRequest",
		},
		{
			name: "limiter/global-429", protects: "A 429 about the global limit stops all nodes, not the one that got it.",
			file: "discord/rest/local.go",
			cut:  "if a.Status == http.StatusTooManyRequests && a.Scope == ScopeGlobal {",
			with: "if a.Status == http.StatusTeapot && a.Scope == ScopeGlobal {",
			test: "TestGlobalLimitedStopsAll",
		},
	}
}
