package proxy

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/worker/link"
)

var allMembers = fmt.Sprintf(`{"guild_id":"%d","query":"","limit":0,"nonce":"mine"}`, guildID(0))

// resendGuild has the guild come again without its members, as a large one does in a new session.
func (b *bed) resendGuild() {
	b.emit(discord.EventGuildCreate, guildID(0),
		fmt.Appendf(nil, `{"id":"%d","member_count":3,"members":[]}`, guildID(0)))
}

// listMembers sends Discord's whole list, in which a newcomer has replaced user1.
func (b *bed) listMembers(nonce string) {
	b.emit(discord.EventGuildMembersChunk, guildID(0), fmt.Appendf(nil,
		`{"guild_id":"%d","chunk_index":0,"chunk_count":1,"nonce":%q,"members":[{"user":{"id":"%d"}},`+
			`{"user":{"id":"1000"}},{"user":{"id":"2000","username":"newcomer"}}]}`, guildID(0), nonce, bedSelf))
}

// nonceOfRequest waits for the i-th payload to Discord, and returns its nonce.
func (b *bed) nonceOfRequest(i int) string {
	return jsonscan.String(jsonscan.Get([]byte(b.spokenNext(i).d), "nonce"))
}

func (b *bed) refuseRequest(i int) {
	b.emit(discord.EventRateLimited, 0, fmt.Appendf(nil,
		`{"opcode":8,"retry_after":5,"meta":{"guild_id":"%d","nonce":%q}}`, guildID(0), b.nonceOfRequest(i)))
	synctest.Wait()
}

func wantNewList(t *testing.T, d []byte) {
	t.Helper()
	list := string(d)
	if strings.Count(list, `"user"`) != 3 || !strings.Contains(list, "newcomer") || !strings.Contains(list, `"mine"`) {
		t.Errorf("got %s, want three members with the newcomer", list)
	}
}

func TestMembersAfterAnotherHasUsedTheLimit(t *testing.T) {
	for name, tt := range map[string]struct {
		listedFor func(*bed) string
		wait      time.Duration
	}{
		"the node's check": {func(*bed) string { return cache.VerifyNonce }, 0},
		"another client":   {func(*bed) string { return fsm.ClientNonce + "other" }, 0},
		"nothing cached":   {func(b *bed) string { return b.nonceOfRequest(1) }, 5 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			onBed(t, bedOptions{guilds: 1, members: 2}, func(t *testing.T, b *bed) {
				b.resendGuild()
				c := b.nodes[0].dial("")
				c.begun(memberIntents, "")
				c.send(discord.OpRequestGuildMembers, allMembers)
				b.refuseRequest(0)
				refused := time.Now()
				b.listMembers(tt.listedFor(b))
				wantNewList(t, c.event(discord.EventGuildMembersChunk).D)
				if took := time.Since(refused).Truncate(time.Second); took != tt.wait {
					t.Errorf("the list took %s, want %s", took, tt.wait)
				}
			})
		})
	}
}

// No event in the backlog tells of the newcomer, so the list of the past would stay wrong.
func TestMembersOfABacklogWithANewSession(t *testing.T) {
	onWorker(t, 1, link.Settings{}, func(t *testing.T, b *bed, c *fakeCopy) {
		for range 1000 { // more than run at once
			b.say(guildID(0), "x")
		}
		b.resendGuild()
		b.listMembers(cache.VerifyNonce)
		c = c.crash()
		c.gets("active", "run x")
		c.send(discord.OpRequestGuildMembers, allMembers)
		for e := range c.events {
			if e.T == discord.EventGuildMembersChunk {
				wantNewList(t, e.D)
				return
			}
		}
		t.Error("no answer")
	})
}

func TestFirstGuildsLackMembersWhoLeftUnseen(t *testing.T) {
	onBed(t, bedOptions{guilds: 1, members: 2}, func(t *testing.T, b *bed) {
		b.resendGuild()
		b.listMembers(fsm.ClientNonce + "other")
		c := b.nodes[0].dial("")
		c.identify(memberIntents, "")
		c.isReady()
		if d := string(c.event(discord.EventGuildCreate).D); strings.Count(d, `"user"`) != 3 {
			t.Errorf("got %s, want three members", d)
		}
	})
}
