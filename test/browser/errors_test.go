package browser

import (
	"cmp"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

// failingBot fails in three ways, like those in testdata.
var failingBot = testbot.Bot{Name: "failing", New: func(*testbot.Process) *botnode.Bot {
	b := botnode.New()
	botnode.On(b, "chat", func(c *botnode.Context, e gateway.EventMessageCreate) (err error) {
		switch e.Content {
		case "long":
			rest, _ := c.REST() // Reply would refuse it itself
			_, err = rest.CreateMessage(e.ChannelID, discord.MessageCreate{Content: strings.Repeat("x", 2001)})
		case "crash":
			err = c.Reply(e.Embeds[0].Title)
		default:
			_, err = strconv.Atoi(e.Content)
		}
		return err
	})
	return b
}}

func TestErrorsOfAGoBot(t *testing.T) {
	c := newCluster(t, testcluster.FewGuilds(2))
	c.Program.Bot = failingBot
	c.alone()
	c.OK("joe", "config", "set", "max_attempts=1")
	c.failThreeWays(open(t), map[string]string{
		"failed": "Error at errors_test.go:23 in chat", "refused": "field content at errors_test.go:27",
		"panicked": "Panic at errors_test.go:29",
	})
}

func TestErrorsOfADiscordJSBot(t *testing.T) {
	c := newCluster(t, testcluster.FewGuilds(2))
	modules, err := filepath.Abs(cmp.Or(os.Getenv("NODE_PATH"), "../clients/discordjs/node_modules"))
	c.Must(err)
	if _, err := os.Stat(filepath.Join(modules, "discord.js")); err != nil {
		t.Skip("it needs the discord.js that `make test-clients` installs")
	}
	c.Env = []string{"NODE_PATH=" + modules}
	c.runWorker("node", "failing.js")
	c.failThreeWays(open(t), map[string]string{
		"failed": "SyntaxError at failing.js:11", "refused": "field content at failing.js:9",
		"crashed": "(exit status 1) at failing.js:10",
	})
}

func TestErrorsOfADiscordPyBot(t *testing.T) {
	c := newCluster(t, testcluster.FewGuilds(2))
	c.runWorker(testproc.DiscordPy(t), "failing.py")
	c.failThreeWays(open(t), map[string]string{
		"failed": "ValueError at failing.py:17", "refused": "field content at failing.py:13",
		"crashed": "(exit status 1) at failing.py:15",
	})
}

// runWorker starts joe with a bot of testdata.
func (c cluster) runWorker(runtime, file string) {
	path, err := filepath.Abs(filepath.Join("testdata", file))
	c.Must(err)
	c.Launch(c.New("joe", "--bootstrap", "--", runtime, path))
	c.WaitServing("joe")
	c.OK("joe", "wait", "--for", "ready")
	c.OK("joe", "wait", "--for", "worker")
}

// failThreeWays has the bot fail, and wants a group of each kind, with a title.
func (c cluster) failThreeWays(b *tab, titles map[string]string) {
	b.visit(c.url("joe") + "/#errors")
	b.says(`[data-health]`, "All is well")
	c.Say(0, "<u>one</u>")
	c.Say(1, "<u>two</u>")
	c.say("long")
	b.count(`[data-error]`, 2)
	c.say("crash")
	for kind, title := range titles {
		b.says(`[data-kind=`+kind+`] .title`, title)
		b.see(`[data-kind=` + kind + `] a[href^="#story"]`)
	}
	b.count(`[data-error]`, 3)
	b.shows(`[data-kind=failed] .count`, "2")
	b.says(`[data-kind=failed]`, "2 guilds")
	b.says(`[data-kind=failed] pre`, "<u>")
	b.until(`!document.title.includes('All is well')`)
	b.click(`[data-kind=refused] summary`)
	b.look(c.T.Name())
	c.T.Log("\n" + c.OK("joe", "errors"))
	b.click(`[data-kind=refused] a[href^="#story"]`)
	b.says(`.verdict`, "the field content")
	b.visit(c.url("joe") + "/#errors")
	b.click(`:is([data-kind=crashed], [data-kind=panicked]) a[href^="#story"]`)
	b.until(`/failed|panicked/.test(document.querySelector('.verdict.error')?.textContent)`)
}
