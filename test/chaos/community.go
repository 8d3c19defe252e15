//go:build unix

package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
)

const (
	// actEvery is the mean time between two acts in a community.
	actEvery = 600 * time.Millisecond
	// rolesCommand asks the worker to give its author two roles.
	rolesCommand = "!roles %d %d"
)

// community is a guild with many kinds of event: two members chat, click, submit forms, delete, buy and ask for roles,
// and a moderator changes them and a channel. Only a run with a worker has communities.
type community struct {
	r              *run
	shard          int
	guild, channel sim.ID
	members        [2]sim.ID
	lastMessage    *sim.Said // nil if it is deleted

	mu       sync.Mutex // guards what follows
	events   []communityEvent
	read     int // counts the guild's events of all types
	lastRead time.Time
	clicks   []click
}

// communityEvent is an event that a community's members or their commands have caused.
type communityEvent struct {
	kind string // Discord's type
	sent span   // Discord has sent it at some time in this span

	ID           discord.Snowflake
	Guild        discord.Snowflake `json:"guild_id"`
	Author, User struct{ ID discord.Snowflake }
	Content      string
	Roles        []discord.Snowflake
	SlowMode     int `json:"rate_limit_per_user"`
}

func parseCommunityEvent(kind string, data []byte) (e communityEvent, isOfCommunity bool) {
	e.kind = kind
	err := json.Unmarshal(data, &e)
	return e, err == nil && e.job() != ""
}

// job names an event by its content. It is "" for other events than those of a community.
func (e *communityEvent) job() string {
	switch {
	case e.isChat():
		return fmt.Sprint("chat/", e.ID)
	case e.isCommand():
		return fmt.Sprint("roles/", e.ID)
	case e.kind == discord.EventMessageDelete:
		return fmt.Sprint("deletion/", e.ID)
	case e.kind == discord.EventEntitlementCreate:
		return fmt.Sprint("entitlement/", e.Guild, "/", e.ID)
	case e.kind == discord.EventChannelUpdate:
		return fmt.Sprint("channel/", e.ID, "/", e.SlowMode)
	case e.kind == discord.EventGuildMemberUpdate && len(e.Roles) > 0: // each change appends a new role
		return fmt.Sprint("member/", e.User.ID, "/", e.Roles[len(e.Roles)-1])
	}
	return ""
}

func (e *communityEvent) isChat() bool { return e.Content == "chat" }

func (e *communityEvent) isCommand() bool { return strings.HasPrefix(e.Content, "!roles ") }

func newCommunity(r *run, shard int) *community {
	c := &community{r: r, shard: shard, guild: r.books.guilds[shard][0]}
	var err error
	c.channel, err = r.cluster.Sim.CreateChannel(c.guild, "slow")
	r.cluster.Must(err)
	for i := range c.members {
		c.members[i], err = r.cluster.Sim.Join(c.guild)
		r.cluster.Must(err)
	}
	return c
}

// live has the users act until the faults are over.
func (c *community) live() {
	rng := rand.New(rand.NewPCG(c.r.o.seed, uint64(10+c.shard)))
	for n := 1; sleep(c.r.done, between(rng, actEvery/2, 3*actEvery/2)); n++ {
		if c.r.isIdle() {
			continue
		}
		if err := c.act(rng, n); err != nil {
			c.r.violate("the simulator: %v", err)
		}
	}
}

func (c *community) act(rng *rand.Rand, n int) error {
	server := c.r.cluster.Sim
	user := c.members[rng.IntN(len(c.members))]
	switch choice := rng.IntN(12); {
	case choice < 1:
		return server.SetSlowMode(c.channel, time.Duration(n)*second)
	case choice < 2:
		role, err := server.CreateRole(c.guild, "given")
		return errors.Join(err, server.GiveRole(c.guild, user, role))
	case choice < 4:
		first, firstErr := server.CreateRole(c.guild, "first")
		next, nextErr := server.CreateRole(c.guild, "next")
		return errors.Join(firstErr, nextErr, c.say(user, fmt.Sprintf(rolesCommand, first, next)))
	case choice < 6 && c.lastMessage != nil:
		message := c.lastMessage
		c.lastMessage = nil
		_, err := c.click(user, message, []string{quickButton, quickButton, slowButton}[rng.IntN(3)])
		return errors.Join(err, server.DeleteMessage(message.Channel, message.ID))
	case choice == 6:
		return c.submitForm(user)
	case choice == 7:
		return c.buy(user, n)
	}
	return c.say(user, "chat")
}

// buy has a user buy something for the guild. n is the number of the act.
func (c *community) buy(user sim.ID, n int) error {
	entitlement := map[string]any{"id": c.guild + sim.ID(n), "guild_id": c.guild, "user_id": user}
	_, err := c.r.cluster.Sim.Dispatch(c.guild, discord.EventEntitlementCreate, entitlement)
	return err
}

func (c *community) say(user sim.ID, text string) (err error) {
	c.lastMessage, err = c.r.cluster.Sim.Say(sim.Say{Guild: c.guild, User: user, Content: text})
	return err
}

// watch notes when Discord sends the events, since the simulator records only their order.
func (c *community) watch(ctx context.Context) {
	c.readEvents()
	for sleep(ctx.Done(), lookEvery) {
		c.readEvents()
	}
}

// deletesOtherMessage reports whether an event deletes a message that no member has written. A node may delete the
// message of its own deferral, and hides that from the listeners. The caller holds the mutex.
func (c *community) deletesOtherMessage(e *communityEvent) bool {
	isItsMessage := func(earlier communityEvent) bool { return earlier.ID == e.ID }
	return e.kind == discord.EventMessageDelete && !slices.ContainsFunc(c.events, isItsMessage)
}

// readEvents returns all events that a session has taken so far, in order.
func (c *community) readEvents() []communityEvent {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := c.r.cluster.Sim.Happened(c.guild)
	for _, h := range all[c.read:] {
		if e, isOfCommunity := parseCommunityEvent(h.Kind, h.Data); isOfCommunity && !c.deletesOtherMessage(&e) {
			e.sent = span{c.lastRead, time.Now()}
			c.events = append(c.events, e)
		}
	}
	c.read = len(all)
	c.lastRead = time.Now()
	return c.events
}
