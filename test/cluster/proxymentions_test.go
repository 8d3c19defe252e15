package cluster

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
	"github.com/botnode/botnode/proxy"
	"github.com/botnode/botnode/trust"
)

// TestProxyLeavesMentionsAlone, also on a node whose own program pings users only.
func TestProxyLeavesMentionsAlone(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	l, err := lab.New(lab.Options{
		Discord: sim.Options{AllRights: true},
		Program: func(string) node.Program { return botnode.Program(botnode.New()).Program },
		Fatal:   func(id string, err error) { t.Errorf("%s: %v", id, err) },
	})
	must(err)
	defer func() { must(l.Close()) }()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	must(l.Add(ctx, "joe"))
	must(l.WaitSettled(ctx))
	key, hash := trust.NewClientKey(discord.Snowflake(sim.BotID))
	client := fsm.ClientKey{Name: "web", Hash: hash, Rights: fsm.RightREST, At: 1}
	_, err = l.Node("joe").Command(ctx, &fsm.PutClientKey{Bot: "default", Key: client})
	must(err)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	server, err := proxy.New(proxy.Options{Listener: ln, Backend: l.Node("joe")})
	must(err)
	defer func() { must(server.Close()) }()

	channel := l.Discord().TextChannels(l.Discord().GuildIDs()[0])[0]
	url := fmt.Sprintf("http://%s/api/v10/channels/%s/messages", ln.Addr(), channel)
	for i, c := range []struct{ body, pinged string }{
		{`{"content":"@everyone"}`, "@everyone"},
		{`{"content":"@everyone","allowed_mentions":{"parse":[]}}`, ""},
	} {
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(c.body))
		must(err)
		req.Header.Set("Authorization", "Bot "+key)
		req.Header.Set("Content-Type", "application/json")
		req.Close = true
		res, err := http.DefaultClient.Do(req)
		must(err)
		must(res.Body.Close())
		if posted := l.Discord().Ledger().Posted(); len(posted) != i+1 || posted[i].Pinged != c.pinged {
			t.Errorf("%s: %s, and Discord has %+v", c.body, res.Status, posted)
		}
	}
}
