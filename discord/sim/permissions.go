package sim

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Permissions is a set of Discord's permission bits. A library's constants convert to it.
type Permissions uint64

// The permissions that the simulator checks (topics/permissions.mdx).
const (
	CreateInvite          Permissions = 1 << 0
	KickMembers           Permissions = 1 << 1
	BanMembers            Permissions = 1 << 2
	Administrator         Permissions = 1 << 3
	ManageChannels        Permissions = 1 << 4
	ManageGuild           Permissions = 1 << 5
	AddReactions          Permissions = 1 << 6
	ViewAuditLog          Permissions = 1 << 7
	ViewChannel           Permissions = 1 << 10
	SendMessages          Permissions = 1 << 11
	SendTTSMessages       Permissions = 1 << 12
	ManageMessages        Permissions = 1 << 13
	EmbedLinks            Permissions = 1 << 14
	AttachFiles           Permissions = 1 << 15
	ReadMessageHistory    Permissions = 1 << 16
	MentionEveryone       Permissions = 1 << 17
	MuteMembers           Permissions = 1 << 22
	DeafenMembers         Permissions = 1 << 23
	MoveMembers           Permissions = 1 << 24
	ChangeNickname        Permissions = 1 << 26
	ManageNicknames       Permissions = 1 << 27
	ManageRoles           Permissions = 1 << 28
	ManageWebhooks        Permissions = 1 << 29
	ManageExpressions     Permissions = 1 << 30
	UseCommands           Permissions = 1 << 31
	ManageThreads         Permissions = 1 << 34
	CreatePublicThreads   Permissions = 1 << 35
	CreatePrivateThreads  Permissions = 1 << 36
	SendMessagesInThreads Permissions = 1 << 38
	ModerateMembers       Permissions = 1 << 40
	CreateExpressions     Permissions = 1 << 43
	SendPolls             Permissions = 1 << 49
	UseExternalApps       Permissions = 1 << 50
	PinMessages           Permissions = 1 << 51
	BypassSlowMode        Permissions = 1 << 52
)

const (
	allPermissions Permissions = 1<<53 - 1
	// memberPermissions are those of @everyone in a new guild.
	memberPermissions    Permissions = 2248473465835073
	moderatorPermissions             = memberPermissions | KickMembers | BanMembers | ModerateMembers | ManageMessages |
		ManageNicknames | ManageThreads | PinMessages | BypassSlowMode | ViewAuditLog
	defaultBotPermissions = allPermissions &^ (Administrator | BypassSlowMode)
	// dmPermissions are those that anybody has in direct messages.
	dmPermissions = ViewChannel | SendMessages | SendTTSMessages | EmbedLinks | AttachFiles | ReadMessageHistory |
		MentionEveryone | AddReactions | UseCommands | SendPolls | PinMessages
)

func (p Permissions) has(all Permissions) bool { return p&all == all }

// MarshalJSON writes a decimal string, as Discord does.
func (p Permissions) MarshalJSON() ([]byte, error) {
	return strconv.AppendQuote(nil, strconv.FormatUint(uint64(p), 10)), nil
}

// UnmarshalJSON reads a decimal string or a number.
func (p *Permissions) UnmarshalJSON(b []byte) error {
	if string(b) == "null" {
		return nil
	}
	n, err := strconv.ParseUint(strings.Trim(string(b), `"`), 10, 64)
	*p = Permissions(n)
	return err
}

// read decodes the fields of T from an object. A field that doesn't fit keeps its zero value.
func read[T any](r raw) (v T) {
	_ = json.Unmarshal(r, &v)
	return v
}

// role is what permissions depend on in a role.
type role struct {
	ID          ID          `json:"id"`
	Position    int         `json:"position"`
	Permissions Permissions `json:"permissions"`
	Mentionable bool        `json:"mentionable"`
	Managed     bool        `json:"managed"`
}

func (g *guild) role(id ID) role { return read[role](g.roles.rows[id]) }

// above compares two roles in the hierarchy. At the same position the older role is the higher one.
func (r role) above(other role) bool {
	if r.Position != other.Position {
		return r.Position > other.Position
	}
	return r.ID < other.ID
}

// Types of an overwrite.
const (
	overwriteRole   = 0
	overwriteMember = 1
)

// overwrite changes the permissions of a role or a member in one channel.
type overwrite struct {
	ID    ID          `json:"id"`
	Type  int         `json:"type"`
	Allow Permissions `json:"allow"`
	Deny  Permissions `json:"deny"`
}

// channelState is what permissions depend on in a channel or a thread.
type channelState struct {
	Type       int         `json:"type"`
	Parent     ID          `json:"parent_id"`
	Owner      ID          `json:"owner_id"`
	Overwrites []overwrite `json:"permission_overwrites"`
	SlowMode   int         `json:"rate_limit_per_user"` // seconds
	Thread     *struct {
		Archived bool `json:"archived"`
		Locked   bool `json:"locked"`
	} `json:"thread_metadata"`
}

func (c *channelState) archived() bool { return c.Thread != nil && c.Thread.Archived }
func (c *channelState) locked() bool   { return c.Thread != nil && c.Thread.Locked }

// row returns a channel or a thread, nil for none.
func (g *guild) row(channel ID) raw {
	if r, thread := g.threads.rows[channel]; thread {
		return r
	}
	return g.channels.rows[channel]
}

// state returns a channel's state. It is decoded once per change, since every request needs it.
func (g *guild) state(channel ID) *channelState {
	c := g.states[channel]
	if c == nil {
		c = new(channelState)
		*c = read[channelState](g.row(channel))
		g.states[channel] = c
	}
	return c
}

// rights is what a member's roles amount to.
type rights struct {
	user     ID
	roles    []ID
	granted  Permissions // in the guild, before overwrites and time-outs
	top      role
	owner    bool
	timedOut bool
}

// rightsOf returns a member's rights; a user who is no member has none.
func (g *guild) rightsOf(user ID) *rights {
	if user == BotID && g.bot != nil {
		return g.bot
	}
	r := &rights{user: user, top: g.role(g.id)}
	row, isMember := g.members.get(user)
	if !isMember {
		return r
	}
	m := read[struct {
		Roles []ID      `json:"roles"`
		Until time.Time `json:"communication_disabled_until"`
	}](row)
	r.roles = m.Roles
	r.granted = r.top.Permissions
	isOwner := user == g.owner
	treatedAsMember := g.lenient && !g.handedOver // see Options.AllRights
	r.owner = isOwner && !treatedAsMember
	r.timedOut = time.Now().Before(m.Until)
	for _, id := range m.Roles {
		role := g.role(id)
		r.granted |= role.Permissions
		if role.above(r.top) {
			r.top = role
		}
	}
	if r.owner || r.granted.has(Administrator) {
		r.granted = allPermissions
		r.timedOut = false
	}
	if user == BotID {
		g.bot = r
	}
	return r
}

// outranks reports whether a member may kick, ban, rename or time out another.
func (r *rights) outranks(other *rights) bool {
	if other.owner {
		return false
	}
	return r.owner || r.top.above(other.top)
}

// permissions returns what a member may do in a channel or a thread.
func (g *guild) permissions(r *rights, channel ID) Permissions {
	if r.granted.has(Administrator) {
		return allPermissions
	}
	c := g.state(channel)
	send := SendMessages
	if c.Thread != nil {
		c = g.state(c.Parent)
		send = SendMessagesInThreads
	}
	p := r.overwritten(g.id, c.Overwrites)
	if r.timedOut {
		p &= ViewChannel | ReadMessageHistory
	}
	switch {
	case !p.has(ViewChannel):
		return 0
	case !p.has(send):
		return p &^ (SendMessages | MentionEveryone | SendTTSMessages | AttachFiles | EmbedLinks)
	}
	return p | SendMessages // in a thread it stands for SendMessagesInThreads
}

// overwritten applies the overwrites of @everyone, then those of all roles together, then the member's own.
func (r *rights) overwritten(everyone ID, list []overwrite) Permissions {
	var steps [3]overwrite
	for _, o := range list {
		switch {
		case o.ID == everyone:
			steps[0] = o
		case o.ID == r.user:
			steps[2] = o
		case slices.Contains(r.roles, o.ID):
			steps[1].Allow |= o.Allow
			steps[1].Deny |= o.Deny
		}
	}
	p := r.granted
	for _, o := range steps {
		p = p&^o.Deny | o.Allow&^Administrator
	}
	return p
}

// may returns what a user may do in any channel, also one of direct messages.
func (w *world) may(user, channel ID) Permissions {
	if g := w.owner[channel]; g != nil {
		return g.permissions(g.rightsOf(user), channel)
	}
	recipient := w.dms[channel]
	takesPart := user == recipient || user == BotID
	if recipient != 0 && takesPart {
		return dmPermissions
	}
	return 0
}
