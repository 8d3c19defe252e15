//go:build unix

package scenario

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// failingBot fails at a user's messages and commands. At "long" it ignores a refusal, which leaves no dead letter.
var failingBot = testbot.Bot{Name: "failing", New: func(*testbot.Process) *botnode.Bot {
	b := botnode.New()
	botnode.On(b, "chat", func(c *botnode.Context, e gateway.EventMessageCreate) error {
		if e.Author.Bot {
			return nil
		}
		if e.Content != "long" {
			return errors.New("can't parse " + e.Content)
		}
		rest, _ := c.REST() // Reply would refuse it itself
		_, _ = rest.CreateMessage(e.ChannelID, discord.MessageCreate{Content: strings.Repeat("x", 2001)})
		return nil
	})
	botnode.Slash(b, "buy", "Panics", func(*botnode.Interaction, struct{}) error { panic("out of stock") })
	return b
}}

func failingCluster(t *testing.T) *cluster {
	c := newCluster(t, testcluster.FewGuilds(3))
	c.Program.Bot = failingBot
	c.Config = c.File("botnode.yaml", fmt.Sprintf("bots: {default: {discord_api: %q, max_attempts: 1}}", c.Sim.APIURL()))
	return c
}

// waitErrors waits until a node lists so many errors, and returns their groups.
func (c *cluster) waitErrors(id string, want int) (groups []api.ErrorGroup) {
	c.T.Helper()
	wait.For(c.T, "the errors are listed", func() (err error) {
		groups, err = c.Client(id).Errors(c.T.Context(), "")
		n := 0
		for _, g := range groups {
			n += g.Count
		}
		return errors.Join(err, wait.That(n == want, "%d of %d: %+v", n, want, groups))
	})
	return groups
}

func (c *cluster) lacks(text, private string) {
	c.T.Helper()
	if strings.Contains(text, private) {
		c.T.Errorf("%q is in:\n%s", private, text)
	}
}

func TestErrorsSurviveTheirNode(t *testing.T) {
	run(t, func(t *testing.T) {
		c := failingCluster(t)
		c.Three()
		leader, other := c.Leader(), c.Follower()
		for range 4 {
			c.Say(c.ShardOf(leader), "long")
		}
		g := c.waitErrors(other, 4)[0]
		c.Kill9(leader)
		c.WaitServed()
		why := c.OK(other, "why", "--failed")
		if strings.Count(why, "=> Discord refused: the field content") != 4 {
			t.Errorf("four verdicts are wanted:\n%s", why)
		}
		c.Wants("the group", 0, 0, c.OK(other, "errors", g.ID),
			"invalid field content", "errorlist_test.go:", "4, by 1 user in 1 guild", fmt.Sprint("why ", g.Latest.Pos))

		c.Say(0, "private")
		user := c.waitErrors(other, 5)[0].Latest.User
		c.Wants("the list", 0, 0, c.OK(other, "errors"), "can't parse private")
		c.OK(other, "forget", "--yes", "--user", user)
		c.lacks(c.OK(other, "errors", "--json"), "private")
		c.lacks(c.OK(other, "errors", "--json"), user)
		c.lacks(c.OK(other, "why", "--user", user), "MESSAGE_CREATE")
		c.SameDigests()
	})
}

func TestStatusListsTheErrorsOfAGoBot(t *testing.T) {
	run(t, func(t *testing.T) {
		c := failingCluster(t)
		c.Start("joe", "--bootstrap")
		c.WaitServed()
		c.lacks(c.OK("joe", "status"), "errors")
		for range 2 {
			if _, err := c.Sim.Interact(sim.Interact{Name: "buy"}); err != nil {
				t.Fatal(err)
			}
		}
		c.statusMatches("joe", `\nbot \S+ has had errors\n  errors in the last 24 hours: 1 kind; .* errors ID. .*\n`+
			`    \w+  2x  .* ago  .*panic: out of stock`)
	})
}

func TestErrorsTextNeedsTheOperatorRight(t *testing.T) {
	run(t, func(t *testing.T) {
		c := failingCluster(t)
		c.Start("joe", "--bootstrap", "--stories-keep", "0") // that doesn't turn the list off
		c.WaitServed()
		c.Say(0, "private")
		c.Wants("the text", 0, 0, c.waitErrors("joe", 1)[0].Latest.Error, "private")
		c.Admin = strings.TrimSpace(c.OK("joe", "admin-token", "create", "owner", "--right", "admin"))
		c.Admin = strings.TrimSpace(c.OK("joe", "admin-token", "create", "reader", "--right", "read"))
		list := c.OK("joe", "errors", "--json")
		c.Wants("the list", 0, 0, list, "errorlist_test.go:")
		c.lacks(list, "private")
	})
}

func TestAlerts(t *testing.T) {
	run(t, func(t *testing.T) {
		c := failingCluster(t)
		var calls atomic.Int32
		ln, posted := c.Listen(), make(chan string, 100)
		webhook := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if calls.Add(1) == 1 {
				w.WriteHeader(http.StatusTooManyRequests)
				return
			}
			body, _ := io.ReadAll(r.Body)
			posted <- string(body)
		})}
		go func() { _ = webhook.Serve(ln) }()
		t.Cleanup(func() { _ = webhook.Close() })
		next := func(words ...string) { // a message that is sent twice fails the following call
			t.Helper()
			select {
			case body := <-posted:
				c.Wants("the alert", 0, 0, body, append(words, `"allowed_mentions":{"parse":[]}`)...)
				c.lacks(body, "private")
			case <-time.After(2 * time.Minute):
				t.Fatalf("no alert with %q", words)
			}
		}
		c.Three("--alert-webhook-file", c.File("webhook", "http://"+ln.Addr().String()+"/api/webhooks/1/open-sesame\n"))
		for i := range 300 {
			c.Say(i%3, "private "+strings.Repeat("x", i))
		}
		c.waitErrors("joe", 300)
		c.OK("joe", "dead-letter", "drop", "--all")
		c.matches("mike", "an alert couldn't be sent", "status")
		next("6 new errors", "errorlist_test.go:")
		first := c.Leader()
		c.Wants("the log", 0, 0, c.Nodes[first].Proc.Log(), "alert_failed")
		c.lacks(c.Nodes[first].Proc.Log()+c.Get(first, "/v1/overview"), "sesame")

		c.Kill9(first)
		next("**degraded**", first+" is down")
		next("**degraded**") // neither node relies on the other
		second := c.Leader()
		c.Kill9(second)
		next("**down**")
		c.Restart(first)
		c.Restart(second)
		next("**ok** again")
	})
}
