//go:build clients

package clients

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestAnswersAtTheSimulator lets discord.py judge the simulator's callbacks, refusals and mentions. Its newer
// versions ask for each callback's response, and read it strictly.
func TestAnswersAtTheSimulator(t *testing.T) {
	t.Parallel()
	interpreter := testproc.DiscordPy(t)
	srv := testcluster.New(t, testcluster.Real{}, sim.Options{Guilds: 1, Latency: -1, AckWindow: wait.Patience}).Sim
	bot, err := testproc.Start(testproc.Options{
		Path: interpreter, Args: []string{"-B", "discordpy/answers.py"}, Log: filepath.Join(t.TempDir(), "answers.log"),
		Env: []string{"API=" + srv.URL() + "/api", "GATEWAY=" + srv.GatewayURL(), "TOKEN=" + srv.Token()},
	})
	must(t, err)
	defer bot.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 2*wait.Patience)
	defer cancel()
	prints := func(line string) {
		t.Helper()
		wait.For(t, "the bot prints "+line, func() error { return wait.That(bot.Logged(line+"\n"), "%s", bot.Log()) })
	}
	type object = map[string]any
	run := func(in sim.Interact, callback int) {
		t.Helper()
		x, err := srv.Interact(in)
		must(t, err)
		if got, err := x.Callback(ctx); err != nil || got.Type != callback {
			t.Fatalf("%+v has the callback %d, want %d: %v\n%s", in, got.Type, callback, err, bot.Log())
		}
	}

	prints("ready")
	focused := []object{{"name": "topic", "type": 3, "value": "te", "focused": true}}
	run(sim.Interact{Type: 4, Name: "panel", Options: focused}, sim.CallbackChoices)
	run(sim.Interact{Name: "panel"}, sim.CallbackMessage)
	prints("shown")
	channel, panel := srv.Component("later")
	click := func(id string) sim.Interact {
		return sim.Interact{Type: 3, Message: panel, Data: object{"custom_id": id, "component_type": 2}}
	}
	run(click("later"), sim.CallbackDeferredUpdate)
	prints("updated True")
	run(click("ask"), sim.CallbackModal)
	prints("asked")
	inputs := []object{{"type": 1, "components": []object{{"type": 4, "custom_id": "name", "value": "Ada"}}}}
	run(sim.Interact{Type: 5, Data: object{"custom_id": "form", "components": inputs}}, sim.CallbackUpdate)
	prints("submitted Ada")

	must(t, srv.Deny(sim.BotID, channel, sim.SendMessages))
	run(sim.Interact{Name: "post"}, sim.CallbackDeferred)
	prints("refused 50013 False True")
	for dm, line := range map[bool]string{false: "mentioned True", true: "mentioned False"} {
		_, err := srv.Say(sim.Say{DM: dm, Content: "<@" + sim.BotID.String() + ">"})
		must(t, err)
		prints(line)
	}
	if strings.Contains(bot.Log(), "Traceback") {
		t.Error(bot.Log())
	}
}
