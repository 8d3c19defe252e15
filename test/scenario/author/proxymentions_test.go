package author

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/proxy"
	"github.com/botnode/botnode/trust"
)

// TestProxyLeavesMentionsAlone, also on a node whose own program pings users only.
func TestProxyLeavesMentionsAlone(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l := start(t, botnode.New, setup{discord: sim.Options{AllRights: true}})
		key, hash := trust.NewClientKey(discord.Snowflake(sim.BotID))
		client := fsm.ClientKey{Name: "web", Hash: hash, Rights: fsm.RightREST, At: 1}
		_, err := l.Node("joe").Command(l.ctx, &fsm.PutClientKey{Bot: "default", Key: client})
		must(t, err)
		host := l.Net().Host()
		ln, web := simtest.Listen(t, host), simtest.Client(t, host)
		server, err := proxy.New(proxy.Options{Listener: ln, Backend: l.Node("joe")})
		must(t, err)
		defer func() { must(t, server.Close()) }()

		channel := l.Discord().TextChannels(l.Discord().GuildIDs()[0])[0]
		url := fmt.Sprintf("http://%s/api/v10/channels/%s/messages", ln.Addr(), channel)
		for i, c := range []struct{ body, pinged string }{
			{`{"content":"@everyone"}`, "@everyone"},
			{`{"content":"@everyone","allowed_mentions":{"parse":[]}}`, ""},
		} {
			req, err := http.NewRequestWithContext(l.ctx, http.MethodPost, url, strings.NewReader(c.body))
			must(t, err)
			req.Header.Set("Authorization", "Bot "+key)
			req.Header.Set("Content-Type", "application/json")
			req.Close = true
			res, err := web.Do(req)
			must(t, err)
			must(t, res.Body.Close())
			if posted := l.Discord().Ledger().Posted(); len(posted) != i+1 || posted[i].Pinged != c.pinged {
				t.Errorf("%s: %s, and Discord has %+v", c.body, res.Status, posted)
			}
		}
	})
}
