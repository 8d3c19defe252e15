package sim

import (
	"fmt"
	"math"
	"slices"
)

// sizeSpread is the standard deviation of the logarithm of a varied guild's size: half of the guilds have less than
// half of the mean, and one in 2,000 has over twenty times as much.
const sizeSpread = 1.2

// variedSize draws a guild's members from a log-normal distribution. A guild has the bot and its owner at least.
func variedSize(d dice, mean int) int {
	return max(2, int(math.Round(float64(mean)*math.Exp(sizeSpread*d.NormFloat64()-sizeSpread*sizeSpread/2))))
}

// variedID returns a new id for a guild or for something in a guild. These ids are made from numbers that count down
// from decadeMS, so that they don't collide with the users' ids, whose numbers count up.
func (w *world) variedID() ID {
	w.objects++
	return scatteredID(decadeMS - w.objects)
}

// populateVaried gives a new guild of Options.Varied its roles, channels, emojis and presences.
func (w *world) populateVaried(g *guild) {
	d := newDice(uint64(g.id))
	g.joined = d.date()
	g.base = with(baseGuild(g), obj{
		"name": d.name() + " " + d.name(), "icon": raw(d.orNull(85, d.hash())), "banner": raw(d.orNull(10, d.hash())),
		"description": raw(d.orNull(15, d.text(30, 120))),
	})
	g.roles.put(g.id, roleObject(g.id, "@everyone", 0))
	// With @everyone, the bot's and the moderators' there are 3 to 38.
	for position := range d.between(0, 35) {
		role := w.variedID()
		g.roles.put(role, variedRole(d, role, position+1))
		g.members.roles = append(g.members.roles, role)
	}
	g.botRole = w.variedID()
	g.moderators = w.variedID()
	w.addVariedChannels(d, g)
	for range d.between(0, 40) {
		emoji := w.variedID()
		g.emojis.put(emoji, fmt.Appendf(nil, `{"version":%d,"roles":[],"require_colons":true,"name":"%s",`+
			`"managed":false,"id":"%d","available":true,"animated":%t}`,
			d.Int64N(1<<40), d.name(), emoji, d.chance(20)))
	}
	for i := 1; i < g.members.n; i += 10 {
		g.presences[g.members.id(i)] = variedPresence(d, g.members.id(i), "online")
	}
}

func variedRole(d dice, id ID, position int) raw {
	color := d.IntN(1 << 24)
	return fmt.Appendf(nil, `{"unicode_emoji":null,"tags":{},"position":%d,"permissions":"%d","name":"%s",`+
		`"mentionable":%t,"managed":false,"id":"%d","icon":%s,"hoist":%t,"flags":0,`+
		`"colors":{"tertiary_color":null,"secondary_color":null,"primary_color":%d},"color":%d}`,
		position, memberPermissions&Permissions(d.Uint64()), d.name(), d.chance(30), id, d.orNull(5, d.hash()),
		d.chance(30), color, color)
}

// addVariedChannels makes 5 to 50 channels: categories of eight, each with five for text and two for voice.
func (w *world) addVariedChannels(d dice, g *guild) {
	var category ID
	for position := range d.between(5, 50) {
		id := w.variedID()
		r := fmt.Appendf(nil, `{"id":"%d","name":"%s","position":%d,"flags":0,"permission_overwrites":%s,`,
			id, d.name(), position, variedOverwrites(d, g))
		switch offset := position % 8; {
		case offset == 0:
			category = id
			r = fmt.Appendf(r, `"type":%d}`, channelCategory)
		case offset <= 5:
			g.text = append(g.text, id)
			r = fmt.Appendf(r, `"type":0,"parent_id":"%d","topic":%s,"rate_limit_per_user":0,"nsfw":false,`+
				`"last_message_id":"%d"}`, category, d.orNull(35, d.text(20, 120)), d.id())
		default:
			r = fmt.Appendf(r, `"type":%d,"parent_id":"%d","user_limit":0,"rtc_region":null,"rate_limit_per_user":0,`+
				`"nsfw":false,"last_message_id":null,"bitrate":64000}`, channelVoice, category)
		}
		g.channels.put(id, r)
		w.owner[id] = g
	}
}

// variedOverwrites returns up to three random permission overwrites. They deny nothing that a load needs.
func variedOverwrites(d dice, g *guild) raw {
	var list []raw
	first := d.IntN(len(g.roles.keys))
	for i := range min(d.IntN(4), len(g.roles.keys)) {
		role := g.roles.keys[(first+i)%len(g.roles.keys)]
		list = append(list, fmt.Appendf(nil, `{"type":%d,"id":"%d","deny":"%d","allow":"%d"}`,
			overwriteRole, role, MentionEveryone&Permissions(d.Uint64()), memberPermissions&Permissions(d.Uint64())))
	}
	return joinArray(list)
}

// variedMember is an original member of a varied guild. A staff role replaces the ordinary ones.
func (m *memberSet) variedMember(i int) raw {
	id := m.id(i)
	d := newDice(^uint64(id))
	var roles []raw
	if role, isStaff := m.staff[i]; isStaff {
		roles = append(roles, quoted(role))
	} else if listed(i) {
		for _, role := range someRoles(d, m.roles) {
			roles = append(roles, quoted(role))
		}
	}
	return fmt.Appendf(nil, `{"user":%s,"roles":%s,"premium_since":%s,"pending":false,"nick":%s,"mute":false,`+
		`"joined_at":"%s","flags":0,"deaf":false,"communication_disabled_until":null,"banner":null,"avatar":%s}`,
		m.users.render(id, 0), joinArray(roles), d.orNull(2, d.date()), d.orNull(20, d.name()), d.date(),
		d.orNull(2, d.hash()))
}

// someRoles draws one to four different roles, as far as there are any.
func someRoles(d dice, from []ID) []ID {
	roles := []ID{}
	for range min(d.between(1, 4), len(from)) {
		if role := drawFrom(d, from); !slices.Contains(roles, role) {
			roles = append(roles, role)
		}
	}
	return roles
}

// listed reports whether the GUILD_CREATE of a large varied guild lists the original member i. Discord also sends the
// members who have a role or a nickname (events/gateway-events.mdx, "Request Guild Members"), and here nine of ten
// members have one.
func listed(i int) bool { return i%10 != 9 }

// variedPresence returns a user's presence. Half of the users who aren't offline get an activity.
func variedPresence(d dice, user ID, status string) raw {
	activity := ""
	if status != "offline" && d.chance(50) {
		since := epochMS + d.Int64N(decadeMS)
		activity = fmt.Sprintf(`{"type":0,"timestamps":{"start":%d},"state":"%s","session_id":"%s","name":"%s",`+
			`"id":"%.16s","details":"%s","created_at":%d,"assets":{"large_text":"%s","large_image":"%d"},`+
			`"application_id":"%d"}`,
			since, d.text(10, 40), d.hash(), d.name(), d.hash(), d.text(10, 40), since, d.name(), d.id(), d.id())
	}
	return fmt.Appendf(nil, `{"user":{"id":"%d"},"status":"%s","client_status":{"%s":"%s"},"activities":[%s]}`,
		user, status, drawFrom(d, []string{"desktop", "mobile", "web"}), status, activity)
}
