package sim

import (
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"
)

func gatewayRoutes() []route {
	open := on("GET", "/gateway", "gateway", getGateway)
	open.open = true
	return []route{open, on("GET", "/gateway/bot", "gateway.bot", getGatewayBot)}
}

func userRoutes() []route {
	return []route{
		on("GET", "/users/@me", "users.me", getSelf),
		on("PATCH", "/users/@me", "users.edit", getSelf),
		on("GET", "/users/@me/guilds", "users.guilds", listOwnGuilds),
		on("DELETE", "/users/@me/guilds/{guild}", "users.guilds", leaveGuild),
		on("POST", "/users/@me/channels", "users.channels", createDM),
		on("GET", "/users/{user}", "users.get", getUser),
		on("GET", "/applications/@me", "applications.me", getApplication),
		on("PATCH", "/applications/@me", "applications.me", getApplication),
		on("GET", "/oauth2/applications/@me", "applications.me", getApplication),
		on("GET", "/oauth2/@me", "oauth2.me", refuseBots),
	}
}

func getGateway(c *call) reply { return ok(obj{"url": c.srv.gatewayFor(c.r.Host)}) }

// getGatewayBot also tells the budget (events/gateway.mdx, "Session Start Limit Object").
func getGatewayBot(c *call) reply {
	o := &c.srv.opts
	return ok(obj{
		"url": c.srv.gatewayFor(c.r.Host), "shards": c.srv.Recommended(), "session_start_limit": obj{
			"total": o.SessionStarts, "remaining": c.srv.hub.budget(), "reset_after": (14 * time.Hour).Milliseconds(),
			"max_concurrency": o.MaxConcurrency,
		},
	})
}

// Recommended returns how many shards GET /gateway/bot recommends.
func (s *Server) Recommended() int {
	if s.opts.GuildsPerShard <= 0 {
		return s.opts.Shards
	}
	return max(s.opts.Shards, (len(s.GuildIDs())+s.opts.GuildsPerShard-1)/s.opts.GuildsPerShard)
}

// refuseBots serves a route that is only for OAuth2 tokens: every bot token gets 401
// (discord-api-docs issue 3945).
func refuseBots(*call) reply { return apiError(http.StatusUnauthorized, 0, "401: Unauthorized") }

func getSelf(c *call) reply { return ok(c.srv.selfUser()) }

func getUser(c *call) reply {
	w := c.srv.world
	w.mu.Lock()
	defer w.mu.Unlock()
	if r, known := w.user(c.id(0)); known {
		return ok(r)
	}
	return unknown(10013, "User")
}

// listOwnGuilds pages by guild id (resources/user.mdx, "Get Current User Guilds").
func listOwnGuilds(c *call) reply {
	w := c.srv.world
	w.mu.Lock()
	defer w.mu.Unlock()
	after := ParseID(c.r.URL.Query().Get("after"))
	before := ParseID(c.r.URL.Query().Get("before"))
	part, err := strconv.Atoi(c.r.URL.Query().Get("shard"))
	hasPart := err == nil
	if isLargeBot := c.srv.opts.ShardMultiple > 1; isLargeBot && !hasPart {
		return invalidForm("shard", "BASE_TYPE_REQUIRED", "This field is required")
	}
	ids := slices.DeleteFunc(slices.Sorted(maps.Keys(w.byID)), func(id ID) bool {
		tooLate := before != 0 && id >= before
		isInOtherPart := hasPart && int(id>>22)%c.srv.opts.MaxConcurrency != part
		return id <= after || tooLate || isInOtherPart
	})
	n := min(len(ids), c.limit(200, 200))
	if pagesBackwards := before != 0 && after == 0; pagesBackwards {
		ids = ids[len(ids)-n:]
	}
	out := []raw{}
	for _, id := range ids[:n] {
		g := w.byID[id]
		o := pickFields(decode(g.base), "id", "name", "icon", "banner", "features")
		o["owner"] = false
		o["permissions"] = g.rightsOf(BotID).granted
		out = append(out, c.withCounts(g, encode(o)))
	}
	return ok(joinArray(out))
}

func leaveGuild(c *call) reply {
	if c.srv.RemoveGuild(c.id(0)) != nil {
		return unknown(10004, "Guild")
	}
	return noContent()
}

// createDM opens the direct messages with a user; asking again gives the same channel. Since API v8 no
// CHANNEL_CREATE follows (change-log.mdx).
func createDM(c *call) reply {
	var b struct {
		Recipient ID `json:"recipient_id"`
	}
	if !c.json(&b) || b.Recipient == 0 {
		return apiError(http.StatusBadRequest, 50033, "Invalid Recipient(s)")
	}
	w := c.srv.world
	w.mu.Lock()
	defer w.mu.Unlock()
	return ok(w.dmObject(w.dmWith(b.Recipient), b.Recipient))
}

func (w *world) dmObject(id, user ID) raw {
	recipient, _ := w.user(user)
	return encode(obj{
		"id": id, "type": 1, "last_message_id": nil, "flags": 0, "recipients": []raw{recipient},
	})
}

func getApplication(c *call) reply {
	return ok(obj{
		"id": BotID, "name": "simbot", "icon": nil, "description": "", "bot_public": true,
		"bot_require_code_grant": false, "verify_key": "00",
		"flags": c.srv.applicationFlags(), "owner": applicationOwner,
		"team": nil, "summary": "",
		"type": nil, "hook": true,
		"bot": botUser, "approximate_guild_count": c.srv.guildsOf(0, 1), "approximate_user_install_count": 0,
		"redirect_uris": []any{}, "interactions_endpoint_url": nil, "event_webhooks_status": 1,
		"flags_new": strconv.Itoa(c.srv.applicationFlags()), "role_connections_verification_url": nil,
		"approximate_user_authorization_count": 0, "explicit_content_filter": 0, "eligible_oauth2_scopes": []any{},
	})
}
