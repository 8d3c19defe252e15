//go:build workers && linux

package workers

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
)

// The parts of a refusal that the user types.
var (
	cureAdds     = regexp.MustCompile("`botnode (files add [^`]+)`")
	cureMigrates = regexp.MustCompile(`--migrate '([^']+)'`)
)

// commit changes the bot's folder with a script, and commits the result.
func (p *project) commit(script string) {
	p.T.Helper()
	script += " && git add -A && git -c user.name=a -c user.email=a@example.org commit -qm a"
	cmd := exec.CommandContext(p.T.Context(), "sh", "-c", script)
	cmd.Dir = p.dir
	if out, err := cmd.CombinedOutput(); err != nil {
		p.T.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// followsCure has a deploy refused, and does what the refusal says.
func (p *project) followsCure() {
	p.T.Helper()
	out := p.run(exitRefused, "deploy")
	migrates := cureMigrates.FindStringSubmatch(out)
	if migrates == nil {
		p.T.Fatalf("the refusal has no cure:\n%s", out)
	}
	if adds := cureAdds.FindStringSubmatch(out); adds != nil {
		p.OK(p.living(), strings.Fields(adds[1])...)
		p.run(exitRefused, "deploy")
	}
	if out := p.run(0, "deploy", "--migrate", migrates[1]); strings.Contains(out, "doesn't have it yet") {
		p.T.Errorf("the deploy advises to replace the data:\n%s", out)
	}
}

func TestDeployThatMovesTheBotsFiles(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("long form: it restarts the bot five times")
	}
	p := newProject(t, "--files", "xp.json", "--files", "guilds")
	for _, name := range []string{"warns.json", "xp.json", "guilds/a.json"} {
		p.write(name, name)
	}
	p.setVersion("one")
	p.commit("git init -q")
	p.run(0, "files", "put", "xp.json")
	p.run(0, "deploy")
	p.serving()
	p.answers("!append warns.json +1", "warns.json+1")
	p.answers("!append xp.json +2", "xp.json+2")
	p.answers("!append guilds/b.json b", "b")

	p.commit("mkdir data && git mv warns.json data")
	p.followsCure()
	p.answers("!read data/warns.json", "warns.json+1")

	p.commit("git mv xp.json data && git mv guilds servers")
	p.followsCure()
	p.answers("!append data/xp.json +3", "xp.json+2+3")
	p.answers("!read data/warns.json", "warns.json+1")
	p.awaitWorker("no listener would run again", func(w api.Worker) bool { return w.Unfinished == 0 })
	p.has("data/xp.json", "xp.json+2+3")
	p.has("servers/b.json", "b")

	p.deploy("two")
	p.answers("!read data/xp.json", "xp.json+2+3")
	p.run(0, "rollback", "1")
	p.serves("one")
	p.answers("!read warns.json", "warns.json+1")
	p.answers("!read xp.json", "xp.json+2")
}
