package guards

// proxyGuards are those between the journal and the clients of the proxy.
func proxyGuards() []guard {
	return []guard{
		{
			name: "proxy/gap", protects: "A client whose shard has a gap begins anew.",
			file: "fsm/shards.go",
			cut:  "b.endSharing(s, sh.Key)",
			with: "",
			pkg:  "proxy", test: "TestClientsLearnOfAGap",
		},
		{
			name: "proxy/lost", protects: "A client's session isn't resumed over events that the journal has let go of.",
			file: "fsm/clientresume.go",
			cut:  "if !b.HasFrom(next) {\n\t\treturn 0, ResumeLost",
			with: "if next == 0 {\n\t\treturn 0, ResumeLost",
			pkg:  "proxy", test: "TestResumeAt",
		},
		{
			name: "proxy/numbers-back", protects: "A client that goes on after an older number gets all that follows it, under the same numbers.",
			file: "fsm/clientcursor.go",
			cut:  "if passes(e) {",
			with: "if e != nil {",
			pkg:  "proxy", test: "TestResumeCountsBothWays",
		},
		{
			name: "proxy/numbers-on", protects: "A client isn't sent again what it had before its node died.",
			file: "proxy/session_counted.go",
			cut:  "if s.count <= s.lastS {",
			with: "if s.count < s.lastS {",
			test: "TestResumeCountsBothWays",
		},
		{
			name: "proxy/place", protects: "A busy journal leaves behind no session whose client is there.",
			file: "proxy/session_stored.go",
			cut:  "if s.bytesRead >=",
			with: "if s.replaying && s.bytesRead >=",
			test: "TestBusyJournalLosesNoSession/a_quiet_one",
		},
		{
			name: "fencing/session-number", protects: "What is said of a session has no effect on the next one of the same id.",
			file: "fsm/events.go",
			cut:  "return number == 0 || number == s.SessionNumber(sh)",
			with: "return number == 0 || s != nil",
			test: "TestLateCommandsMeetNoOtherSession",
		},
		{
			name: "proxy/idempotency", protects: "A repeat under one idempotency key is one message, whichever node takes it.",
			file: "proxy/api/handler.go",
			cut:  "if !ok {\n\t\treturn \"\", nil",
			with: "if !ok || len(values) == 1 && values[0] == \"k\" {\n\t\treturn \"\", nil",
			test: "TestIdempotencyKey",
		},
		{
			name: "proxy/keyless", protects: "A request that is accepted for its address doesn't get the bot's token.",
			file: "proxy/api/handler.go",
			cut:  "ctx = rest.WithoutBotToken(ctx)",
			with: "",
			pkg:  "proxy", test: "TestRequestsThatNeedNoBotToken",
		},
		{
			name: "proxy/new-key", protects: "A client key that was made a moment ago is taken by a node that hasn't heard of it.",
			file: "proxy/clients/syncer.go",
			cut:  "if err := k.syncer.await(ctx); err != nil {\n\t\treturn false, err\n\t}",
			with: "",
			pkg:  "proxy", test: "TestNewKeyAtANodeThatLags",
		},
		{
			name: "proxy/asks-apart", protects: "Wrong keys cost the leader a bounded number of questions.",
			file: "proxy/clients/syncer.go",
			cut:  "pause.Reset(SyncEvery)",
			with: "pause.Reset(0)",
			pkg:  "proxy", test: "TestFloodOfWrongKeys",
		},
		{
			name: "proxy/unsure", protects: "Without a quorum no client key is called wrong.",
			file: "proxy/identify.go",
			cut:  "case err != nil:\n\t\treturn clients.Client{}, reconnectElsewhere(",
			with: "case err != nil && may:\n\t\treturn clients.Client{}, reconnectElsewhere(",
			test: "TestNoQuorumForAKey",
		},
	}
}
