package author

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestFetchMember: the cache shows who somebody was when last seen; FetchMember asks
// Discord unless the bot is told of each change.
func TestFetchMember(t *testing.T) {
	for _, told := range []bool{false, true} {
		simtest.Sub(t, fmt.Sprintf("told=%t", told), func(t *testing.T) {
			b := botnode.New()
			if b.Intents = botnode.DefaultIntents(); told {
				b.Intents |= discord.IntentGuildMembers
			}
			c := start(t, just(b), setup{})
			s, ctx := c.sim, c.ctx
			guild := s.GuildIDs()[0]
			user := trueMembers(s, guild)[0]
			// A role that Discord's own data doesn't have.
			typing := fmt.Sprintf(`{"guild_id":"%d","channel_id":"1","user_id":"%d","member":{"user":{"id":"%d"},"roles":["4242"]}}`, guild, user, user)
			if sent, err := s.Dispatch(guild, discord.EventTypingStart, json.RawMessage(typing)); sent != 1 || err != nil {
				t.Fatal(sent, err)
			}
			stale := func(roles []snowflake.ID) bool { return len(roles) == 1 && roles[0] == 4242 }
			wait.Until(t, "the event is seen", func() bool {
				m, err := b.Cache().Member(snowflake.ID(guild), snowflake.ID(user))
				return err == nil && stale(m.RoleIDs)
			})
			m, err := b.FetchMember(ctx, snowflake.ID(guild), snowflake.ID(user))
			if err != nil || m.User.ID != snowflake.ID(user) || m.GuildID != snowflake.ID(guild) || stale(m.RoleIDs) != told {
				t.Errorf("%+v, %v", m, err)
			}
			asked := 0
			for _, r := range s.Ledger().Requests() {
				if strings.HasSuffix(r.Path, "/members/"+user.String()) {
					asked++
				}
			}
			if told != (asked == 0) {
				t.Errorf("Discord was asked %d times", asked)
			}
			if _, err := b.FetchMember(ctx, snowflake.ID(guild), 4242); !errors.Is(err, botnode.ErrNoMember) {
				t.Errorf("nobody: %v", err)
			}
		})
	}
}
