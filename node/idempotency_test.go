package node_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/trust"
)

func TestIdempotencyKeyHoldsAtEveryNode(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		p := newProxied(t, 3, sim.Options{Guilds: 1, AllRights: true, Latency: -1})
		key, hash := trust.NewClientKey(discord.Snowflake(sim.BotID))
		client := fsm.ClientKey{Name: "bot", Hash: hash, Rights: fsm.RightREST, At: 2}
		p.propose(&fsm.PutClientKey{Bot: "default", Key: client})
		web := simtest.Client(t, p.host)
		call := func(node, method, path, body, once string) (id string, replayed bool) {
			t.Helper()
			url := fmt.Sprintf("http://%v/api/v10%s", p.servers[node].Addr(), path)
			req, _ := http.NewRequestWithContext(p.ctx, method, url, strings.NewReader(body))
			req.Header = http.Header{
				"Authorization": {"Bot " + key}, "Content-Type": {"application/json"},
				"Botnode-Idempotency-Key": {once},
			}
			res, err := web.Do(req)
			must(t, err)
			var object struct{ ID string }
			err = json.NewDecoder(res.Body).Decode(&object)
			_ = res.Body.Close()
			if err != nil || res.StatusCode/100 != 2 {
				t.Fatalf("%s %s: %s, %v", method, path, res.Status, err)
			}
			return object.ID, res.Header.Get(rest.HeaderReplayed) != ""
		}
		channels := fmt.Sprintf("/guilds/%v/channels", p.Discord().GuildIDs()[0])
		const ticket = `{"name":"ticket"}`
		channel, _ := call("node1", "POST", channels, ticket, "a")
		if again, replayed := call("node2", "POST", channels, ticket, "a"); again != channel || !replayed {
			t.Errorf("the repeat gives %s after %s; replayed: %v", again, channel, replayed)
		}
		if other, _ := call("node2", "POST", channels, ticket, "b"); other == channel {
			t.Error("another key gives the same channel")
		}
		// As discord.py sends messages, and discord.js.
		messages := map[string]bool{}
		for i, nonce := range []string{
			`"nonce":"1","enforce_nonce":true`, `"nonce":"2","enforce_nonce":true`, `"enforce_nonce":false`,
		} {
			body := `{"content":"hi",` + nonce + `}`
			id, _ := call(fmt.Sprint("node", i+1), "POST", "/channels/"+channel+"/messages", body, "a")
			messages[id] = true
		}
		if len(messages) != 1 {
			t.Errorf("messages %v", messages)
		}
		call("node3", "DELETE", "/channels/"+channel, "", "c")
		anew, replayed := call("node1", "POST", channels, ticket, "a")
		if again, _ := call("node3", "POST", channels, ticket, "a"); anew == channel || replayed || again != anew {
			t.Errorf("after %s was deleted: %s, then %s", channel, anew, again)
		}
	})
}
