package sim

import (
	"regexp"
	"slices"
	"strings"
)

// allowedMentions says which mentions in a message's text count (resources/message.mdx, "Allowed Mentions Object").
type allowedMentions struct {
	Parse       []string `json:"parse"`
	Roles       []ID     `json:"roles"`
	Users       []ID     `json:"users"`
	RepliedUser bool     `json:"replied_user"`
}

// The defaults for a message without allowed_mentions.
var (
	channelMentions     = &allowedMentions{Parse: []string{"users", "roles", "everyone"}, RepliedUser: true}
	interactionMentions = &allowedMentions{Parse: []string{"users"}}
)

const maxAllowedIDs = 100

func (a *allowedMentions) check() *formProblem {
	if a == nil {
		return nil
	}
	for _, kind := range a.Parse {
		switch {
		case !slices.Contains(channelMentions.Parse, kind):
			return problem("BASE_TYPE_CHOICES", "Value must be one of ('users', 'roles', 'everyone').", "parse")
		case kind == "users" && len(a.Users) > 0, kind == "roles" && len(a.Roles) > 0:
			return problem("MESSAGE_ALLOWED_MENTIONS_PARSE_EXCLUSIVE",
				`parse:["`+kind+`"] and `+kind+`: [ids...] are mutually exclusive.`)
		}
	}
	if len(a.Users) > maxAllowedIDs || len(a.Roles) > maxAllowedIDs {
		return problem("BASE_TYPE_MAX_LENGTH", "Must be 100 or fewer in length.")
	}
	return nil
}

func (a *allowedMentions) allows(kind string, ids []ID, id ID) bool {
	return slices.Contains(a.Parse, kind) || slices.Contains(ids, id)
}

// mentions holds the mentions in a message that Discord has accepted.
type mentions struct {
	everyone     string // "@everyone", "@here" or ""
	roles, users []ID
}

var mentionPattern = regexp.MustCompile(`@everyone|@here|<@([!&]?)(\d+)>`)

// mentionsIn finds the mentions that the text has, that allowed allows, and that the author may make in the channel.
func (w *world) mentionsIn(text string, author, channel, replyTo ID, allowed *allowedMentions) (m mentions) {
	if replyTo != 0 && allowed.RepliedUser {
		m.addUser(w, authorOf(w.history(channel).rows[replyTo]))
	}
	if !strings.Contains(text, "@") {
		return m
	}
	g := w.owner[channel]
	mayAll := g != nil && w.may(author, channel).has(MentionEveryone)
	for _, match := range mentionPattern.FindAllStringSubmatch(text, -1) {
		switch id := ParseID(match[2]); {
		case match[2] == "":
			if mayAll && slices.Contains(allowed.Parse, "everyone") && m.everyone != "@everyone" {
				m.everyone = match[0]
			}
		case match[1] != "&":
			if allowed.allows("users", allowed.Users, id) {
				m.addUser(w, id)
			}
		case g != nil && g.roles.rows[id] != nil && !slices.Contains(m.roles, id):
			mentionable := mayAll || g.role(id).Mentionable
			if mentionable && allowed.allows("roles", allowed.Roles, id) {
				m.roles = append(m.roles, id)
			}
		}
	}
	return m
}

func (m *mentions) addUser(w *world, id ID) {
	if _, known := w.user(id); known && !slices.Contains(m.users, id) {
		m.users = append(m.users, id)
	}
}

func (m *mentions) empty() bool { return m.everyone == "" && len(m.roles)+len(m.users) == 0 }

// fields returns the mentions as fields of a message in a channel.
func (m *mentions) fields(w *world, channel ID) obj {
	users := []raw{}
	for _, id := range m.users {
		user, _ := w.user(id)
		if member := w.owner[channel].partialMember(id); member != nil {
			user = splice(user, "member", member)
		}
		users = append(users, user)
	}
	return obj{"mention_everyone": m.everyone != "", "mention_roles": append([]ID{}, m.roles...), "mentions": users}
}

// pinged returns Posted.Pinged. A user who can't view the channel isn't notified.
func (m *mentions) pinged(w *world, channel ID) string {
	var out []string
	if m.everyone != "" {
		out = append(out, m.everyone)
	}
	for _, id := range m.roles {
		out = append(out, "<@&"+id.String()+">")
	}
	for _, id := range m.users {
		if id != BotID && w.may(id, channel).has(ViewChannel) {
			out = append(out, "<@"+id.String()+">")
		}
	}
	return strings.Join(out, " ")
}

// onlyFor keeps the mention of the one user who sees an ephemeral message.
func (m *mentions) onlyFor(user ID) mentions {
	if slices.Contains(m.users, user) {
		return mentions{users: []ID{user}}
	}
	return mentions{}
}

// authorOf returns a message's author, 0 for no message.
func authorOf(message raw) ID { return read[struct{ Author struct{ ID ID } }](message).Author.ID }

// mentionsBot reports whether a message mentions the bot's user.
func mentionsBot(message raw) bool {
	users := read[struct{ Mentions []struct{ ID ID } }](message).Mentions
	return slices.Contains(users, struct{ ID ID }{BotID})
}
