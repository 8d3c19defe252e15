package author

import (
	"encoding/json"
	"errors"
	"slices"
	"testing"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// A handler on a real node sees what Discord's side has.
func TestHandlersReadTheCache(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		type seen struct {
			channels, roles, members []snowflake.ID
			author                   dgo.Member
			err                      error
		}
		got := make(chan seen, 1)
		b := botnode.New()
		botnode.OnRaw(b, "look", discord.EventMessageCreate, func(c *botnode.Context) error {
			var m struct {
				GuildID snowflake.ID `json:"guild_id"`
				Author  dgo.User     `json:"author"`
			}
			if err := json.Unmarshal(c.Raw(), &m); err != nil {
				return err
			}
			var x seen
			for ch, err := range c.Cache().Channels(m.GuildID) {
				x.err = errors.Join(x.err, err)
				x.channels = append(x.channels, ch.ID())
			}
			for r, err := range c.Cache().Roles(m.GuildID) {
				x.err = errors.Join(x.err, err)
				x.roles = append(x.roles, r.ID)
			}
			for m, err := range c.Cache().Members(m.GuildID) {
				x.err = errors.Join(x.err, err)
				x.members = append(x.members, m.User.ID)
			}
			var err error
			x.author, err = c.Cache().Member(m.GuildID, m.Author.ID) // its own event shows the author
			x.err = errors.Join(x.err, err)
			got <- x
			return nil
		})
		c := start(t, just(b), setup{})
		guild := c.sim.GuildIDs()[0]
		c.say(sim.Say{Guild: guild, Content: "look"})
		wait.Until(t, "the handler has run", func() bool { return len(got) > 0 })
		x := <-got
		truth, _ := c.sim.Truth(guild)
		if x.err != nil || len(x.channels) != len(truth.Channels) || len(x.roles) != len(truth.Roles) {
			t.Errorf("seen %d channels, %d roles, %v; true are %d, %d", len(x.channels), len(x.roles), x.err,
				len(truth.Channels), len(truth.Roles))
		}
		// GUILD_CREATE names the members who are online; the author shows in the event.
		if !slices.Contains(x.members, x.author.User.ID) {
			t.Errorf("the author %v isn't among the members %v", x.author.User.ID, x.members)
		}
		for _, id := range x.members {
			if _, ok := truth.Members[sim.ID(id)]; !ok {
				t.Errorf("%v is no member", id)
			}
		}
		if x.author.User.Username == "" || x.author.GuildID == 0 {
			t.Errorf("the author is %+v", x.author)
		}
	})
}
