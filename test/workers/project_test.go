//go:build workers && linux

package workers

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// project is a bot's folder on its author's machine, and three nodes that began in empty folders.
type project struct {
	*cluster
	dir, token string
	begun      int // commands
}

const acceptDeploys = "--accept-deploys"

// newProject returns when the nodes wait for their first release. Its bot is deployed.js.
func newProject(t *testing.T, flags ...string) *project {
	t.Helper()
	command, s := discordJS.command(t), newSite(t, 4)
	p := &project{dir: t.TempDir(), cluster: newCluster(s, setup{
		command: command, homes: true, flags: append([]string{acceptDeploys}, flags...),
		env: []string{"GATES=" + s.Dir, "npm_config_offline=true", "npm_config_update_notifier=false"},
	})}
	p.createTokens()
	p.write("bot.js", s.contents(s.path("deployed.js")))
	return p
}

func (p *project) createTokens() {
	p.T.Helper()
	create := func(right string) string {
		out := filepath.Join(p.T.TempDir(), "token")
		p.OK("joe", "admin-token", "create", right, "--rights", right, "--out", out)
		return strings.TrimSpace(p.contents(out))
	}
	p.Admin = create("admin")
	p.token = create("deploy")
}

func (p *project) write(name, text string) {
	p.T.Helper()
	path := filepath.Join(p.dir, name)
	p.Must(os.MkdirAll(filepath.Dir(path), 0o700))
	p.Must(os.WriteFile(path, []byte(text), 0o600))
}

// include copies files of testdata into the bot's folder.
func (p *project) include(names ...string) {
	p.T.Helper()
	for _, name := range names {
		p.write(name, p.contents(p.path(name)))
	}
}

func (p *project) setVersion(name string) {
	p.write("version.js", fmt.Sprintf("module.exports = %q;\n", name))
}

// begin starts a command in the bot's folder, with the right to deploy, as through a tunnel to a node.
func (p *project) begin(id string, args ...string) testcluster.Process {
	p.T.Helper()
	n := p.Nodes[id]
	p.begun++
	return p.spawn(fmt.Sprint("command-", p.begun), n.Machine, testproc.Options{
		Args: args, Dir: p.dir, Env: []string{"BOTNODE_HTTP=http://" + n.HTTP, "BOTNODE_ADMIN_TOKEN=" + p.token},
	})
}

func (s *site) exitCode(command testcluster.Process) int {
	s.T.Helper()
	ctx, cancel := context.WithTimeout(s.T.Context(), 2*wait.Patience)
	defer cancel()
	code, err := command.Wait(ctx)
	s.Must(err)
	return code
}

// run asserts a command's exit code, and returns its output.
func (p *project) run(want int, args ...string) string {
	p.T.Helper()
	command := p.begin(p.living(), args...)
	if code := p.exitCode(command); code != want {
		p.T.Fatalf("botnode %q: exit code %d, want %d:\n%s", args, code, want, command.Log())
	}
	return command.Log()
}

// deploy deploys a version that has to serve.
func (p *project) deploy(version string, flags ...string) string {
	p.T.Helper()
	p.setVersion(version)
	return p.run(0, append([]string{"deploy"}, flags...)...)
}

// fails asserts how the deploy of a version ends, and a part of its output.
func (p *project) fails(version string, code int, says string, flags ...string) {
	p.T.Helper()
	p.setVersion(version)
	p.Wants(version, code, code, p.run(code, append([]string{"deploy"}, flags...)...), says)
}

// answers uses the command /do with the text "!VERB SUBJECT", perhaps with a third word, and asserts the answer. Its
// user tries again if he sees it fail, as while the cluster has no leader.
func (p *project) answers(text, want string) {
	p.T.Helper()
	var command sim.ID
	wait.Until(p.T, "Discord has a first answer to "+text, func() bool {
		command = p.useAs(0, p.channels[0], sim.Interact{Name: "do", Options: textOption("text", text)})
		return p.awaitFailureOrAnswer(command)
	})
	wait.Until(p.T, "the bot answers "+text, func() bool { return len(p.toldTo(command)) > 0 })
	prefix := strings.Join(strings.Fields(text[1:])[:2], " ")
	if got := p.toldTo(command)[0].Content; strings.TrimSpace(got) != strings.TrimSpace(prefix+" "+want) {
		p.T.Fatalf("%s: the answer is %q, want %q", text, got, want)
	}
}

func (p *project) serves(version string) {
	p.T.Helper()
	p.answers("!echo version", version)
}

// moveTo has a node run the worker.
func (c *cluster) moveTo(id string) {
	c.T.Helper()
	wait.For(c.T, id+" has caught up, and takes the placement", func() error {
		res := c.CLI(id, "config", "set", "placement=prefer:"+id)
		return wait.That(res.Code == 0, "%s", res.Stderr)
	})
	c.awaitWorker("the worker is on "+id, func(w api.Worker) bool { return w.Node == id })
}

func (c *cluster) awaitWorker(what string, is func(api.Worker) bool) (w api.Worker) {
	c.T.Helper()
	wait.For(c.T, what, func() (err error) {
		w, err = c.worker()
		return cmp.Or(err, wait.That(is(w), "%+v", w))
	})
	return w
}

// host returns the node of the active copy.
func (c *cluster) host() string {
	c.T.Helper()
	return c.awaitWorker("a copy is active", func(w api.Worker) bool { return w.Node != "" }).Node
}

// awaitObstacle waits until no living node may start the worker.
func (c *cluster) awaitObstacle(obstacle string) {
	c.T.Helper()
	c.awaitWorker("every node has the obstacle "+obstacle, func(w api.Worker) bool {
		return len(w.Copies) == len(c.Alive()) &&
			!slices.ContainsFunc(w.Copies, func(cp api.WorkerCopy) bool { return cp.Obstacle != obstacle })
	})
}

// settled waits until all nodes have installed the current release, and no other one runs. It returns the number.
func (p *project) settled() (number uint64) {
	p.T.Helper()
	for _, id := range nodes {
		wait.For(p.T, id+" sees one release", func() error {
			list, err := p.Client(id).Releases().Progress(p.T.Context(), number)
			done := list.Current == number && list.Next == 0 && len(list.Installs) == len(nodes) &&
				!slices.ContainsFunc(list.Installs, func(in api.NodeInstall) bool { return in.State != "done" })
			number = list.Current
			return cmp.Or(err, wait.That(done && list.Worker.Release == number, "%+v", list))
		})
	}
	p.awaitWorker("no other release runs", func(w api.Worker) bool {
		return !slices.ContainsFunc(w.Copies, func(cp api.WorkerCopy) bool {
			return cp.State != "offered" && cp.Release != number
		})
	})
	return number
}

func (c *cluster) noDeadLetters() {
	c.T.Helper()
	if letters := c.OK(c.living(), "dead-letter", "list"); strings.Contains(letters, "MESSAGE_CREATE") {
		c.T.Errorf("dead letters:\n%s", letters)
	}
}
