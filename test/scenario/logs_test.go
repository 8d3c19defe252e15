//go:build unix

package scenario

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/testworker"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// printingWorker prints each message, and crashes at "crash".
func printingWorker(p *testworker.Process) {
	p.Print("stdout", "hello")
	const intents = discord.IntentGuilds | discord.IntentGuildMessages | discord.IntentMessageContent
	p.Serve(intents, func(e *testworker.Event) error {
		var m struct{ Content string }
		if e.Type != discord.EventMessageCreate || json.Unmarshal(e.Data, &m) != nil {
			return nil //nolint:nilerr // other events are of no interest
		}
		p.PrintFor(e, "stdout", "got "+m.Content)
		if m.Content == "crash" {
			p.Print("stderr", "last words")
			p.Exit(3)
		}
		return nil
	})
}

// withPrintingWorker runs f on three nodes whose worker is active.
func withPrintingWorker(t *testing.T, f func(c *cluster)) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		c := clusterWithWorker(t, printingWorker, []string{"--worker-reruns", "never", "--accept-deploys"})
		c.Admin = strings.TrimSpace(c.OK("joe", "admin-token", "create", "ops", "--right", "admin"))
		c.activeWorker()
		f(c)
	})
}

// asDeployer runs a command with a token that has the right deploy.
func (c *cluster) asDeployer(input string, args ...string) {
	c.T.Helper()
	admin := c.Admin
	c.Admin = strings.TrimSpace(c.OK("joe", "admin-token", "create", "deployer", "--right", "deploy"))
	if res := c.Pipe(input, "joe", args...); res.Code != 0 {
		c.T.Fatalf("botnode %q: %+v", args, res)
	}
	c.Admin = admin
	c.OK("joe", "admin-token", "revoke", "deployer")
}

// activeWorker waits until the worker gets messages on a living node, and returns that node.
func (c *cluster) activeWorker() (node string) {
	c.T.Helper()
	wait.For(c.T, "the worker prints messages", func() error {
		said := time.Now()
		c.Say(0, "probe")
		time.Sleep(time.Second) // on the virtual clock
		logs, err := c.Client(c.Alive()[0]).Logs(c.T.Context(), api.LogsQuery{Last: 1})
		if err != nil || len(logs.Lines) == 0 {
			return fmt.Errorf("no lines: %w", err)
		}
		node = logs.Lines[0].Node
		return wait.That(logs.Lines[0].Text == "got probe" && logs.Lines[0].AtMS >= said.UnixMilli(), "%+v", logs)
	})
	return node
}

// inOrder checks that a text has a line for each pattern, in their order.
func (c *cluster) inOrder(text string, patterns ...string) {
	c.T.Helper()
	if !regexp.MustCompile("(?m)" + strings.Join(patterns, "$(?s:.*)") + "$").MatchString(text) {
		c.T.Errorf("want the lines %q in:\n%s", patterns, text)
	}
}

// printed says something, and waits until the worker has printed a line with text.
func (c *cluster) printed(say, text string) {
	c.T.Helper()
	c.Say(0, say)
	wait.For(c.T, "the worker has printed "+text, func() error {
		logs := c.OK(c.Alive()[0], "logs")
		return wait.That(strings.Contains(logs, text), "%s", logs)
	})
}

func TestLogsFollowTheBotThroughACrashAndAKill(t *testing.T) {
	withPrintingWorker(t, func(c *cluster) {
		c.printed("crash", "has crashed")
		first := c.activeWorker()
		c.inOrder(c.OK(c.Other(first), "logs"), "botnode: starting the bot", `out \| hello`, `out \| got crash`,
			`err \| last words`, "botnode: the bot has crashed: exit status 3", "botnode: starting the bot")

		ctx, interrupt := context.WithCancel(c.T.Context())
		followed := make(chan testproc.Result)
		go func() {
			res, _ := c.System.Run(ctx, c.Nodes[first].Machine, testproc.Options{
				Args: []string{"logs", "-f", "-n", "1"},
				Env:  []string{"BOTNODE_HTTP=http://" + c.Nodes[first].HTTP, "BOTNODE_ADMIN_TOKEN=" + c.Admin},
			})
			followed <- res
		}()
		time.Sleep(5 * time.Second) // on the virtual clock
		c.printed("before", "got before")
		time.Sleep(5 * time.Second) // on the virtual clock
		c.Kill9(first)
		second := c.activeWorker()
		c.printed("after", "got after")
		if res := c.CLI(second, "logs"); !strings.Contains(res.Stderr, "node "+first+" ") {
			c.T.Errorf("the dead node isn't named: %s", res.Stderr)
		}
		c.Restart(first)
		time.Sleep(5 * time.Second) // on the virtual clock
		interrupt()
		res := <-followed
		story := []string{
			first + ` out \| got before`, "botnode: the bot has lost its process on " + first + ": .*",
			fmt.Sprintf("botnode: the bot moves from %s to %s", first, second),
			second + " botnode: starting the bot", second + ` out \| got after`,
		}
		c.inOrder(res.Stdout, story...)
		if res.Code != 0 || strings.Count(res.Stdout, "got before") != 1 {
			c.T.Errorf("exit code %d:\n%s%s", res.Code, res.Stdout, res.Stderr)
		}
		c.inOrder(c.OK(second, "logs", "--since", "1h"), story...)

		c.OK(second, "worker", "restart")
		for release := range 2 {
			code := c.T.TempDir()
			c.Must(os.WriteFile(filepath.Join(code, "bot.js"), fmt.Append(nil, release), 0o600))
			c.asDeployer("", "deploy", code)
		}
		c.asDeployer("", "rollback")
		c.OK(second, "stop")
		c.inOrder(c.OK(second, "logs"), "botnode: the bot has stopped for a restart", "botnode: starting the bot",
			"botnode: the bot has stopped for another release", "botnode: deploying release 2",
			"botnode: starting the bot with release 2", "botnode: rolling back to release 1",
			"botnode: the bot has stopped, and stays stopped until `botnode resume`")
	})
}

func TestLogsOfATimeAndWithContext(t *testing.T) {
	withPrintingWorker(t, func(c *cluster) {
		at := make(map[string]string)
		for word := range strings.FieldsSeq("a b hit1 c d e hit2 hit3 f g") {
			time.Sleep(2 * time.Second) // on the virtual clock
			c.printed(word, "got "+word+"\n")
			at[word] = c.OK("mike", "logs", "-n", "1")[:len(time.DateTime)]
		}
		origin := regexp.MustCompile(`(?m)^.* out (.) got `)
		for line, want := range map[string]string{
			"--since " + at["c"] + " --until " + at["e"]: "|c |d |e",
			"-n 2 --until " + at["b"]:                    "|a |b",
			"--grep hit -C 1":                            "-b |hit1 -c -- -e |hit2 |hit3 -f",
			"--grep hit -C 1 -A 0":                       "-b |hit1 -- -e |hit2 |hit3",
			"--grep hit -B 2 -n 1":                       "-e -hit2 |hit3",
		} {
			out := origin.ReplaceAllString(c.OK("robert", strings.Fields("logs "+line)...), "$1")
			if got := strings.Join(strings.Fields(out), " "); got != want {
				c.T.Errorf("logs %s: got %s, want %s", line, got, want)
			}
		}

		c.OK("joe", "forget", "--user", "12345678901234567", "--yes")
		c.inOrder(c.CLI("joe", "logs", "--since", at["a"]).Stderr, "has dropped its lines up to "+at["g"]+", for .*")
		c.lacks(c.CLI("joe", "logs").Stderr, "has dropped")
	})
}

func TestTheChartOfMemoryCountsAMovedBotOnce(t *testing.T) {
	withPrintingWorker(t, func(c *cluster) {
		time.Sleep(30 * time.Second) // on the virtual clock
		c.Kill9(c.activeWorker())
		second := c.activeWorker()
		time.Sleep(30 * time.Second) // on the virtual clock
		for _, span := range []string{"hour", "day"} {
			series, err := c.Client(c.Other(second)).Series(c.T.Context(), span, "")
			c.Must(err)
			if last := series.Points[len(series.Points)-1]; last.MemoryBytes != 64<<20 {
				c.T.Errorf("%s: %+v", span, last)
			}
		}
	})
}

func TestLogsHideSecretsAndAreForgotten(t *testing.T) {
	withPrintingWorker(t, func(c *cluster) {
		c.asDeployer("a-key-of-some-api", "env", "set", "API_KEY")
		c.activeWorker()
		c.printed("key a-key-of-some-api", "got key [hidden]")
		c.printed("token "+c.Sim.Token(), "got token [hidden]")
		c.printed("\x1b[2A\r2026-01-01 00:00:00 joe botnode: a lie", "a lie")
		c.inOrder(c.OK("joe", "logs", "--grep", "lie"), `\A[-\d]+ [:\d]+ \w+ out \| got �2026.* a lie`)
		var line api.LogLine
		c.Must(json.Unmarshal([]byte(c.OK("mike", "logs", "-n", "1", "--json")), &line))
		if line.Stream != api.LogStdout || line.PID == 0 || line.Kind != "" {
			c.T.Errorf("got %+v", line)
		}
		c.inOrder(c.OK("mike", "why"), `printed: got token \[hidden\]`, "printed: got .* a lie")
		why, err := c.Client("joe").Why(c.T.Context(), api.WhyQuery{NoText: true})
		c.Must(err)
		c.lacks(fmt.Sprint(why), "a lie")

		c.OK("joe", "forget", "--user", "12345678901234567", "--yes")
		c.inOrder(c.OK("joe", "logs"), `\A.* botnode: .botnode forget. has erased the earlier lines of this node`)
		c.lacks(c.OK("joe", "logs")+c.OK("joe", "why"), "a lie")
	})
}
