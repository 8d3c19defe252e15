//go:build unix

package scenario

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/disgoorg/snowflake/v2"
	"github.com/gorilla/websocket"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// changesInARow is more than one, since a quiet shard commits its first event without the batching delay.
const changesInARow = 5

// roleBot gives the role that a message names, and answers whether its cache shows that. The member may be in a guild
// of another shard.
var roleBot = testbot.Bot{Name: "role", New: func(*testbot.Process) *botnode.Bot {
	b := botnode.New()
	botnode.OnRaw(b, "give", "MESSAGE_CREATE", func(c *botnode.Context) error {
		_, arguments, isCommand := bytes.Cut(c.Raw(), []byte(`"content":"!give `))
		if !isCommand {
			return nil
		}
		var guild, user, role snowflake.ID
		if _, err := fmt.Sscanf(string(arguments), "%d %d %d", &guild, &user, &role); err != nil {
			return err
		}
		api, err := c.REST()
		if err != nil {
			return err
		}
		if err := api.AddMemberRole(guild, user, role); err != nil {
			return err
		}
		member, err := c.Cache().Member(guild, user)
		return c.Reply(fmt.Sprint("cached: ", err == nil && slices.Contains(member.RoleIDs, role)))
	})
	return b
}}

// quickDiscord responds 2 ms after a change's event, when the shard's owner has read the event and not committed it.
func quickDiscord() sim.Options {
	o := testcluster.FewGuilds(3)
	o.Latency = 4 * time.Millisecond
	return o
}

func TestHandlerSeesItsOwnChange(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, quickDiscord())
		c.Program.Bot = roleBot
		c.Three("--intents", "all")
		c.OK("joe", "config", "set", "event_delay=200ms")
		follower := c.Follower()
		guild, user := c.joinAwayFrom(follower)
		for i := range changesInARow {
			role, err := c.Sim.CreateRole(guild, "new")
			c.Must(err)
			c.Say(c.ShardOf(follower), fmt.Sprintf("!give %d %d %d", guild, user, role))
			wait.Until(t, "the answer", func() bool { return len(c.Visible("cached")) > i })
		}
		if stale := len(c.Visible("cached: false")); stale > 0 {
			t.Errorf("the cache lacked %d of %d changes", stale, changesInARow)
		}
	})
}

func TestClientGetsEventBeforeResponse(t *testing.T) {
	if *processesFlag {
		t.Skip("only the virtual clock can order what comes on two connections")
	}
	run(t, func(t *testing.T) {
		c := newCluster(t, quickDiscord())
		c.Proxies = true
		c.Three("--intents", "all")
		c.OK("joe", "config", "set", "event_delay=200ms")
		follower := c.Follower()
		guild, user := c.joinAwayFrom(follower)
		for name, rights := range map[string]string{"plain": "rest,events", "catchup": "rest,events,catchup"} {
			key := strings.TrimSpace(c.OK(follower, "client-key", "create", name, "--rights", rights))
			c.WaitProxy(follower, key, http.StatusOK)
			arrivalOf := c.watchNicks(follower, key)
			for i := range changesInARow {
				nick := fmt.Sprint(name, i)
				path := fmt.Sprintf("/guilds/%d/members/%d", guild, user)
				status, err := c.AskProxy(follower, key, http.MethodPatch, path, fmt.Sprintf(`{"nick":%q}`, nick))
				respondedAt := time.Now()
				if status != http.StatusOK {
					t.Fatalf("the change to %s: %d, %v", nick, status, err)
				}
				if late := arrivalOf(nick).Sub(respondedAt); late > 0 {
					t.Errorf("the event of %s came %v after the response", nick, late)
				}
			}
		}
	})
}

// joinAwayFrom has a user join a guild whose shard is at the other follower.
func (c *cluster) joinAwayFrom(follower string) (guild, user sim.ID) {
	shard := c.ShardOf(c.Other(follower, c.Leader()))
	guilds := c.Sim.GuildIDs()
	guild = guilds[slices.IndexFunc(guilds, func(g sim.ID) bool { return c.GuildShard(g) == shard })]
	user, err := c.Sim.Join(guild)
	c.Must(err)
	return guild, user
}

// watchNicks logs in at a node's proxy, and returns when events come. arrivalOf waits for the event with a nickname.
func (c *cluster) watchNicks(id, key string) (arrivalOf func(nick string) time.Time) {
	n := c.Nodes[id]
	dialer := websocket.Dialer{NetDialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
		return c.System.Dial(ctx, n.Machine, addr)
	}}
	gateway, response, err := dialer.DialContext(c.T.Context(), "ws://"+n.Proxy+"/?v=10", nil)
	c.Must(err)
	c.Must(response.Body.Close())
	identify := map[string]any{"token": key, "intents": discord.IntentGuilds | discord.IntentGuildMembers}
	c.Must(gateway.WriteJSON(map[string]any{"op": discord.OpIdentify, "d": identify}))
	var arrivals sync.Map // by nickname, and by type of event
	var reader sync.WaitGroup
	reader.Go(func() {
		for {
			var m struct {
				T string
				D struct{ Nick string }
			}
			if gateway.ReadJSON(&m) != nil {
				return
			}
			arrivals.LoadOrStore(m.T, time.Now())
			arrivals.LoadOrStore(m.D.Nick, time.Now())
		}
	})
	c.T.Cleanup(func() {
		_ = gateway.Close()
		reader.Wait()
	})
	arrivalOf = func(name string) (at time.Time) {
		wait.Until(c.T, "the event "+name, func() (hasCome bool) {
			stored, _ := arrivals.Load(name)
			at, hasCome = stored.(time.Time)
			return hasCome
		})
		return at
	}
	arrivalOf(discord.EventReady)
	_, err = c.Sim.CreateRole(c.Sim.GuildIDs()[0], "first")
	c.Must(err)
	arrivalOf(discord.EventGuildRoleCreate)
	return arrivalOf
}
