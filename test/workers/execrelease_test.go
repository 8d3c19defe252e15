//go:build workers && linux

package workers

import (
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
)

// refusesNewSchema begins a bot that can't start while a migration's file is there.
const refusesNewSchema = `if (require('node:fs').existsSync('data/schema')) throw new Error('unknown schema');
`

func TestReverseMigrationInAReleaseThatWasRolledBack(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: it waits until the pause between two crashes is long")
	}
	t.Parallel()
	p := newProject(t, "--files", "data")
	p.write("bot.js", refusesNewSchema+p.contents(p.path("deployed.js")))
	p.deploy("one")
	p.serves("one")
	host := p.host()
	for _, id := range nodes { // so that no other node starts the bot during the pause of this one
		if id != host {
			p.OK(host, "node", "drain", id)
		}
	}

	p.write("down.sh", "cat built data/schema; rm data/schema; echo reversed > data/log\n")
	p.fails("unready", 5, "`botnode exec --release 2 -- COMMAND`",
		"--build", "echo by the build > built", "--migrate", "mkdir -p data; echo new schema > data/schema")
	p.awaitWorker("the pause before the next start is 30 s", func(w api.Worker) bool { return w.Crashes >= 9 })

	p.Wants("an unknown release", 1, 1, p.run(1, "exec", "--release", "9", "--", "true"), "`botnode releases`")
	out := p.run(0, "exec", "--release", "2", "--", "sh", "down.sh")
	ended := time.Now()
	p.Wants("the reverse migration", 0, 0, out, "by the build\nnew schema\n")
	p.awaitWorker("a process starts", func(w api.Worker) bool { return w.Node != "" || w.Restart != nil })
	took := time.Since(ended)
	t.Logf("FIGURE the old release was started %v after the reverse migration", took.Round(time.Millisecond))
	if took > 3*time.Second {
		t.Errorf("the old release was started only after %v", took)
	}
	p.serves("one")
	p.answers("!read data/log", "reversed")
}
