package api

import (
	"context"
	"encoding/json"
	"net/url"

	"github.com/botnode/botnode/admin/internal/wire"
)

// CacheStats describes the cache for one kind of object, such as a bot's members.
type CacheStats struct {
	Bot     string `json:"bot"`
	Kind    string `json:"kind"`
	Policy  string `json:"policy"`
	Count   int    `json:"count"`
	Bytes   int64  `json:"bytes"`
	Evicted uint64 `json:"evicted"`
	// Sweeping is set while a changed policy hasn't been applied to all objects yet.
	Sweeping bool `json:"sweeping,omitempty"`
}

// Found is the answer to GET /v1/cache/search.
type Found struct {
	Matches []Match `json:"matches"` // guilds, then channels, then users
	// Partial is set if there may be more: the search stopped at its limit of matches or of time.
	Partial bool `json:"partial,omitempty"`
}

// Match is a cached guild, channel or user.
type Match struct {
	Kind string `json:"kind"` // guild, channel or user
	ID   string `json:"id"`
	Name string `json:"name"`
	// Guild and GuildName name the guild of a channel.
	Guild     string `json:"guild_id,omitempty"`
	GuildName string `json:"guild_name,omitempty"`
}

// Guild is the answer to GET /v1/guilds/{id}.
type Guild struct {
	ID          string `json:"id"`
	Bot         string `json:"bot"`
	Name        string `json:"name"` // "" if guilds aren't cached
	Members     int64  `json:"members"`
	Unavailable bool   `json:"unavailable,omitempty"` // Discord can't serve it now
	Shard       int    `json:"shard"`                 // the ID of a Shard of the status
	// Lacks names the permissions that the bot needs for answering, but that its roles don't give it. Channels lists
	// the channels in which the bot lacks any such permission. If the cache can't tell, Unknown says why.
	Lacks    []string       `json:"lacks"`
	Channels []ChannelLacks `json:"channels"`
	Unknown  string         `json:"unknown,omitempty"`
	// Timers are the guild's next timers, and TimerCount counts all of the guild's timers. TimersPartial is set if the
	// bot has so many timers that only the earliest were searched.
	Timers        []Timer `json:"timers"`
	TimerCount    int     `json:"timer_count"`
	TimersPartial bool    `json:"timers_partial,omitempty"`
}

// ChannelLacks names the permissions for answering that the bot lacks in a channel.
type ChannelLacks struct {
	ID    string   `json:"id"`
	Name  string   `json:"name"`
	Lacks []string `json:"lacks"`
}

// Guild returns a cached guild as Discord writes it.
func (c *Client) Guild(ctx context.Context, id string) (out json.RawMessage, err error) {
	return out, c.get(ctx, "/cache/guilds/"+wire.Segment(id), nil, &out)
}

// GuildList returns a cached list of a guild: channels, roles, members,
// emojis, voice_states or threads.
func (c *Client) GuildList(ctx context.Context, id, kind string) (json.RawMessage, error) {
	out := []json.RawMessage{}
	for cursor := ""; ; {
		page, next, err := c.GuildListPage(ctx, id, kind, cursor)
		if err != nil {
			return nil, err
		}
		out = append(out, page...)
		cursor = next
		if cursor == "" {
			return wire.EncodeJSON(out), nil
		}
	}
}

// guildListPage is how many objects of a guild are read at a time.
const guildListPage = 1000

// GuildListPage returns some objects of a guild's list, and the cursor of the next
// page, "" after the last one. The first page has the cursor "".
func (c *Client) GuildListPage(
	ctx context.Context, id, kind, cursor string,
) (page []json.RawMessage, next string, err error) {
	path := "/cache/guilds/" + wire.Segment(id) + "/" + wire.Segment(kind)
	next, err = c.page(ctx, path, url.Values{}, cursor, guildListPage, &page)
	return page, next, err
}

// User returns a cached user as Discord writes it.
func (c *Client) User(ctx context.Context, id string) (out json.RawMessage, err error) {
	return out, c.get(ctx, "/cache/users/"+wire.Segment(id), nil, &out)
}

// CacheStats returns how much is cached.
func (c *Client) CacheStats(ctx context.Context) (out []CacheStats, err error) {
	return out, c.get(ctx, "/cache/stats", nil, &out)
}

// SyncCaches returns when the node's caches have every event that the cluster had read from Discord before the call.
func (c *Client) SyncCaches(ctx context.Context) error {
	return c.get(ctx, "/cache/stats", url.Values{"consistency": {Linearizable}}, new([]CacheStats))
}
