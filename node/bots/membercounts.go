package bots

import (
	"context"
	"fmt"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard"
)

// guildsPerPage is the most guilds that Discord lists in one response (resources/user.mdx, "Get Current User Guilds").
const guildsPerPage = 200

// MemberCounts implements shard.BotOptions.MemberCounts.
func (b *Bot) MemberCounts(
	ctx context.Context, part int, after discord.Snowflake,
) (page []fsm.MemberCount, next discord.Snowflake, err error) {
	var guilds []struct {
		ID      discord.Snowflake `json:"id"`
		Members int64             `json:"approximate_member_count"`
	}
	path := fmt.Sprintf("/users/@me/guilds?with_counts=true&limit=%d&after=%d", guildsPerPage, after)
	if part != shard.AllGuilds {
		path += fmt.Sprintf("&shard=%d", part)
	}
	if err := b.get(ctx, path, &guilds); err != nil {
		return nil, 0, err
	}
	for _, g := range guilds {
		if g.Members > 0 { // a guild has at least the bot, so 0 means that Discord has no number
			page = append(page, fsm.MemberCount{Guild: g.ID, Members: g.Members})
		}
		next = max(next, g.ID)
	}
	if len(guilds) < guildsPerPage {
		next = 0
	}
	return page, next, nil
}
