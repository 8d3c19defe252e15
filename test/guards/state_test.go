package guards

// stateGuards are those of the replicated state: what a command must meet to have
// an effect, on whatever node it is applied.
func stateGuards() []guard {
	return []guard{
		{
			name: "fencing/grant", protects: "A Grant made from an older epoch takes no shard from its owner.",
			file: "fsm/shards.go",
			cut:  "if sh.Epoch != c.Epoch {\n\t\treturn sh.fenced()",
			with: "if sh.Epoch < c.Epoch {\n\t\treturn sh.fenced()",
			test: "TestGuards/shard/grant_of_an_old_epoch",
		},
		{
			name: "fencing/events-epoch", protects: "What a fenced owner has read from its socket isn't applied.",
			file: "fsm/events.go",
			cut:  "if !sh.inForce(c.Epoch) || !sh.hasSession(s, c.SID, c.Session) {",
			with: "if !sh.hasSession(s, c.SID, c.Session) {",
			test: "TestGuards/events/of_a_fenced_owner",
		},
		{
			name: "dedupe/events", protects: "An event at or below the committed sequence isn't applied again.",
			file: "fsm/events.go",
			cut:  "if e.S <= sh.C {\n\t\t\tcontinue",
			with: "if e.S < sh.C {\n\t\t\tcontinue",
			test: "TestGuards/events/overlapping",
		},
		{
			name: "permits/held", protects: "Two shards of one identify key never have a permit at a time.",
			file: "fsm/permits.go",
			cut:  "case last.Held:\n\t\treturn refused(\"the shard can't log in (IDENTIFY) yet: it must wait its turn under Discord's login rate limit\")",
			with: "case last.Held && last.Shard != c.Shard:\n\t\treturn refused(\"the shard can't log in (IDENTIFY) yet: it must wait its turn under Discord's login rate limit\")",
			test: "TestGuards/permit/permit_of_a_taken_key",
		},
		{
			name: "rules/effects", protects: "A newer version's effects wait until all nodes know them.",
			file: "fsm/rules.go",
			cut:  "return s.Rules >= rules }",
			with: "return rules > 0 }",
			test: "TestCacheEffectsWaitForTheirRules",
		},
		{
			name: "rules/older-joiner", protects: "No node becomes a member that would stop at the rules in force.",
			file: "node/cluster/admit.go",
			cut:  "if req.Rules < rules {\n\t\treturn refuseOlder(req, rules), nil",
			with: "if req.Rules < 1 {\n\t\treturn refuseOlder(req, rules), nil",
			test: "TestOlderJoinerIsRefused",
		},
		{
			name: "succession/owed", protects: "What one session has brought has no second effect when another one brings it.",
			file: "fsm/events.go",
			cut:  "!b.superseded(s, sh, e) && !sh.takeOwed(e)",
			with: "!b.superseded(s, sh, e)",
			test: "TestOwedEventsHaveNoEffect",
		},
		{
			name: "succession/gone", protects: "A guild that a new shard has taken over counts there alone.",
			file: "fsm/events.go",
			cut:  "!b.superseded(s, sh, e) && !sh.takeOwed(e)",
			with: "!sh.takeOwed(e)",
			test: "TestBotGrows",
		},
	}
}
