package guards

// modelGuards are those that the histories of test/model notice.
func modelGuards() []guard {
	guards := []guard{
		{
			name: "model/chain", protects: "A batch of events with a hole before it isn't applied.",
			file: "fsm/events.go",
			cut:  "if c.Prev > sh.C {",
			with: "if c.Prev < 0 {",
		},
		{
			name: "model/dedupe", protects: "Events that were applied have no second effect.",
			file: "fsm/events.go",
			cut:  "if e.S <= sh.C {\n\t\t\tcontinue",
			with: "if e.S < 0 {\n\t\t\tcontinue",
		},
		{
			name: "model/owed", protects: "What one session has brought isn't applied when another one brings it.",
			file: "fsm/events.go",
			cut:  "!b.superseded(s, sh, e) && !sh.takeOwed(e)",
			with: "!b.superseded(s, sh, e)",
		},
		{
			name: "model/runner", protects: "At a planned move the old owner ends what it is running.",
			file: "fsm/shards.go",
			cut:  "adopted := c.Adopt && isReplaced",
			with: "adopted := isReplaced",
		},
		{
			name: "model/parked", protects: "A shard that an operator has disconnected gets no owner.",
			file: "fsm/shards.go",
			cut:  "if !sh.Parked {\n\t\tsh.Owner = c.To",
			with: "if true {\n\t\tsh.Owner = c.To",
		},
		{
			name: "model/ready", protects: "A READY of a fenced owner has no effect.",
			file: "fsm/shards.go",
			cut:  "if !sh.inForce(c.Epoch) {\n\t\treturn sh.fenced()\n\t}\n\tif c.SID == \"\" {",
			with: "if c.SID == \"\" {",
		},
		{
			name: "model/done", protects: "Only the node that runs an entry acknowledges it.",
			file: "fsm/done.go",
			cut:  "if e.Runner != c.Runner {\n\t\treturn Result{Code: Fenced, Epoch: sh.Epoch, Msg: \"another node has taken over this event\"}",
			with: "if false {\n\t\treturn Result{}",
		},
		{
			name: "model/reads", protects: "A handler's writes don't count if what it read has changed.",
			file: "fsm/done.go",
			cut:  "if key, ok := b.readsCurrent(c.Reads); !ok {",
			with: `if key, ok := b.readsCurrent(c.Reads); !ok && key == "" {`,
		},
		{
			name: "model/generation", protects: "What was proposed before a restore has no effect after it.",
			file: "fsm/machine.go",
			cut:  "if c.generation != s.Generation && !ignoresGeneration(c.cmd) {",
			with: "if false {",
		},
		{
			name: "model/repeats", protects: "A repeated write from outside gets the first answer.",
			file: "fsm/kv.go",
			cut:  "if r.id == id {",
			with: "if false {",
		},
		{
			name: "model/lock-held", protects: "A lock that is held is given to nobody else.",
			file: "fsm/locks.go",
			cut:  "if l, held := b.locks[c.Name]; held {",
			with: "if l, held := b.locks[c.Name]; held && c.Name == \"\" {",
		},
		{
			name: "model/lock-fence", protects: "Who has lost a lock writes nothing under it.",
			file: "fsm/kv.go",
			cut:  "c.Lock != \"\" && !holdsLock {",
			with: "false && !holdsLock {",
		},
		{
			name: "model/fences", protects: "A fence isn't given again after a restore.",
			file: "fsm/locks.go",
			cut:  "b.fence = max(b.fence, fenceFrom(s.Generation))",
			with: "",
		},
		{
			name: "model/tick", protects: "A schedule's time is made once.",
			file: "fsm/ticks.go",
			cut:  "if known && c.Due <= last {",
			with: "if known && c.Due < 0 && last < 0 {",
		},
		{
			name: "model/client-gap", protects: "A client whose shard has a gap begins anew.",
			file: "fsm/clients.go",
			cut:  "b.clients.drop(s, func(cs *ClientSession) bool { return cs.shares(k) })",
			with: "",
		},
		{
			name: "model/client-renew", protects: "No client's session goes on in a new generation.",
			file: "fsm/nodes.go",
			cut:  "b.clients.drop(s, func(*ClientSession) bool { return true })",
			with: "",
		},
		{
			name: "model/client-open", protects: "A client's session that has ended isn't opened again by a late repeat.",
			file: "fsm/clientcmds.go",
			cut:  "case c.Gaps != b.OpenMark():",
			with: "case false:",
			test: "TestHistories/late_open",
		},
		{
			name: "model/committed", protects: "Heartbeats carry the committed sequence, not what was read.",
			file: "shard/protocol/owner.go",
			cut:  "return o.view.C, true",
			with: "return o.conn.lastSeq, true",
		},
	}
	for i := range guards {
		g := &guards[i]
		if g.pkg, g.cheap = "test/model", g.name != "model/owed"; g.test == "" { // it takes 336 histories
			g.test = "TestHistories/usual"
		}
	}
	return guards
}
