package protocol

import (
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
)

// The worker runs on joe, and each fact becomes known only when mike has been back for a minute.
func TestWhichWorkerReturnsByItself(t *testing.T) {
	const atMike = `"placement":"prefer:mike"`
	port := func(b *leaderBench) { b.apply(&fsm.ReportPort{Bot: testBot, ID: 1, Number: 8080}) }
	variable := func(value string) func(*leaderBench) {
		return func(b *leaderBench) {
			b.apply(&fsm.ChangeEnv{Bot: testBot, Set: []fsm.EnvVariable{{Name: "DB", Value: value}}})
		}
	}
	file := func(name string, nodes ...int) func(*leaderBench) {
		return func(b *leaderBench) {
			for _, i := range nodes {
				folder := fsm.Folder{StateFiles: []string{name}}
				b.apply(&fsm.ReportFolder{Bot: testBot, Node: b.nodes[i], Folder: folder})
			}
		}
	}
	for name, tc := range map[string]struct {
		config  string
		fact    func(*leaderBench)
		returns bool
	}{
		"a port":                  {atMike, port, true},
		"a database on localhost": {atMike, variable("redis://localhost"), true},
		"a database elsewhere":    {atMike, variable("redis://db"), false},
		"a file at home":          {atMike, file("bot.db", 1), true},
		"a file where it runs":    {atMike, file("bot.db", 0), false},
		"a .env only at home":     {atMike, file(fsm.DotEnv, 1), true},
		"a .env on both":          {atMike, file(fsm.DotEnv, 0, 1), false},
		"only a second choice":    {`"placement":"prefer:robert,mike"`, port, false},
		"turned off":              {atMike + `,"settings":{"failback_if_needed":"false"}`, port, false},
	} {
		b := newLeaderBench(t, 1, "joe", "mike")
		b.apply(&fsm.Rules{N: fsm.KnownRules})
		b.configure("{" + tc.config + "}")
		b.settle()
		for i, node := range b.nodes {
			setup := fsm.WorkerSetup{Node: node, Supervisor: uint64(i + 1), AcceptsDeploys: true}
			b.apply(&fsm.SetUpWorker{Bot: testBot, WorkerSetup: setup})
		}
		b.offer(1, b.nodes[0])
		b.serve(1)
		b.offer(2, b.nodes[1])
		returnsWithin := func(limit time.Duration) bool {
			isReturning := func(bot *fsm.Bot) bool { return bot.Home.IsReturning }
			return b.timeUntil(limit, isReturning, func() { b.pass(200 * time.Millisecond) }) < limit
		}
		if returnsWithin(time.Minute) {
			t.Fatalf("%s: the worker returns without a need", name)
		}
		tc.fact(b)
		if got := returnsWithin(11 * time.Second); got != tc.returns {
			t.Errorf("%s: the worker returns: %t, want %t", name, got, tc.returns)
		}
	}
}
