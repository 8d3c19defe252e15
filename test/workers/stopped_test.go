//go:build workers && linux

package workers

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/wait"
)

const notice = "Back at eight."

// refusedCommand uses commands until one gets the notice. On a busy machine, an earlier one may expire instead.
func (c *cluster) refusedCommand() sim.ID {
	c.T.Helper()
	from := len(c.Sim.Ledger().PostedFrom(0))
	l := c.commands(2, "work")
	defer l.stop()
	l.served(0)
	return c.Sim.Ledger().PostedFrom(from)[0].Interaction
}

func TestStopAndResume(t *testing.T) {
	t.Parallel()
	inEachLibrary(t, func(t *testing.T, command []string) {
		discordJS.skipIfShort(t, command)
		t.Parallel()
		c := newCluster(newSite(t, 1), setup{command: command})
		c.serving()
		w := c.active()
		t.Log(c.OK("joe", "stop", "--notice", notice))
		c.Must(ended(w.pid))
		_, err := c.say(sim.Say{Content: "!echo missed"})
		c.Must(err)
		refused := c.refusedCommand()
		wait.For(t, "why knows of the notice", func() error { return c.says("got the notice", "why", refused.String()) })

		c.end(syscall.SIGKILL, w.node)
		c.refusedCommand()
		c.launch(w.node)
		c.restart(syscall.SIGKILL, nodes...)
		c.refusedCommand()
		wait.For(t, "the status has no alarm", func() error {
			res := c.CLI("joe", "status", "--check")
			return wait.That(res.Code == 0 && strings.Contains(res.Stdout, "is stopped"), "%s", res.Stdout)
		})
		t.Log(c.OK("joe", "status"))

		isRefusal := func(p sim.Posted) bool { return p.Content == notice }
		ofTheBot := func() []sim.Posted {
			return slices.DeleteFunc(slices.Clone(c.Sim.Ledger().PostedFrom(0)), isRefusal)
		}
		before := len(ofTheBot())
		t.Log(c.OK("joe", "resume"))
		c.awaitCall("!echo again")
		wait.Until(t, "the bot answers", func() bool { return len(c.Visible("echo again")) > 0 })
		if later := ofTheBot()[before:]; len(later) != 1 || later[0].Content != "echo again" {
			t.Errorf("after the resume, the bot has sent %+v", later)
		}
	})
}

// TestSaveAtExitOutlastsAReboot: all nodes get their SIGTERM at once, and the bot's machine is the last to return.
func TestSaveAtExitOutlastsAReboot(t *testing.T) {
	if testing.Short() {
		t.Skip("test/scenario has it on the virtual clock")
	}
	t.Parallel()
	p := newProject(t, "--files", "notes.json")
	p.write("bot.js", p.contents(p.path("deployed.js"))+
		"process.on('SIGTERM', () => setTimeout(() => { append('notes.json', 'saved'); process.exit(0); }, 5000));\n")
	p.deploy("one")
	p.serving()
	home := p.active().node
	p.end(syscall.SIGTERM, nodes...)
	p.launch(slices.DeleteFunc(slices.Clone(nodes), func(id string) bool { return id == home })...)
	p.serves("one")
	p.answers("!read notes.json", "saved")
}

func TestStopCommitsWhatTheBotSavesAtItsEnd(t *testing.T) {
	t.Parallel()
	p := newProject(t, "--files", "notes.json")
	p.write("bot.js", p.contents(p.path("deployed.js"))+
		"process.on('SIGTERM', () => { append('notes.json', 'saved'); process.exit(0); });\n")
	p.deploy("one")
	p.serving()
	p.run(0, "stop")
	out := filepath.Join(t.TempDir(), "notes.json")
	p.OK(p.living(), "files", "get", "notes.json", "--out", out)
	if got := p.contents(out); got != "saved" {
		t.Errorf("the cluster has %q", got)
	}

	if said := p.deploy("two"); !strings.Contains(said, "the bot is stopped") {
		t.Errorf("the deploy says:\n%s", said)
	}
	p.run(0, "resume")
	p.serves("two")
	p.answers("!read notes.json", "saved")
}
