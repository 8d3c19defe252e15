//go:build unix

package scenario

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

// The text channels of each guild, named for what they become in a guild that refuses.
const (
	openChannel = iota
	readOnlyChannel
	hiddenChannel
	slowChannel
	doomedChannel // is deleted right after its first message
	logChannel    // is deleted
	guildChannels
)

// guild is a guild whose users use publicBot.
type guild struct {
	id       sim.ID
	channels []sim.ID
	thread   sim.ID
	// The bot can give the first role, but not the second, which is above its own.
	role, highRole   sim.ID
	owner, moderator sim.ID
	members          []sim.ID
	refuses          bool
}

func (r *refusalRun) newGuild(id sim.ID) *guild {
	truth, _ := r.Sim.Truth(id)
	users := r.Sim.Members(id)
	g := &guild{id: id, channels: r.Sim.TextChannels(id), owner: users[0], moderator: users[1], members: users[2:]}
	g.thread = slices.Collect(maps.Keys(truth.Threads))[0]
	for id, raw := range truth.Roles {
		var role struct{ Name string }
		r.Must(json.Unmarshal(raw, &role))
		switch role.Name {
		case "role 1":
			g.role = id
		case "moderators":
			g.highRole = id
		}
	}
	return g
}

// refuse has a guild begin to refuse the bot.
func (r *refusalRun) refuse(g *guild, slowMode time.Duration) {
	g.refuses = true
	r.Must(errors.Join(
		r.Sim.DeleteChannel(g.channels[logChannel]),
		r.Sim.SetThread(g.thread, false, true),
		r.Sim.SetSlowMode(g.channels[slowChannel], slowMode),
	))
	r.setRights(g, r.Sim.Deny)
	for _, user := range g.members {
		r.Sim.CloseDMs(user)
	}
}

// setRights calls the simulator's Deny or Allow for the rights that a refusing guild takes away.
func (r *refusalRun) setRights(g *guild, set func(who, where sim.ID, p sim.Permissions) error) {
	r.Must(errors.Join(
		set(sim.BotID, g.id, sim.BanMembers|sim.ManageRoles|sim.ManageThreads),
		set(sim.BotID, g.channels[readOnlyChannel], sim.SendMessages),
		set(sim.BotID, g.channels[hiddenChannel], sim.ViewChannel),
	))
}

// uses are what users do in all guilds.
func (r *refusalRun) uses() []func(*guild) {
	say := func(g *guild) { r.write(g, "!say", r.member(g), g.channels[openChannel], "reply", "log") }
	return []func(*guild){
		say, say, say,
		func(g *guild) { r.write(g, "!remind", r.member(g), g.channels[openChannel], "dm") },
		func(g *guild) { r.ask(g, g.channels[readOnlyChannel]) },
		func(g *guild) { r.ban(g, g.channels[openChannel], 0) },
		func(g *guild) { r.click(g, r.member(g), g.role) },
	}
}

// refusedUses are what users also do in a guild that refuses.
func (r *refusalRun) refusedUses() []func(*guild) {
	return []func(*guild){
		func(g *guild) { r.write(g, "!say", g.owner, g.channels[readOnlyChannel]) },
		func(g *guild) { r.write(g, "!say", g.owner, g.thread) },
		func(g *guild) { r.post(g, g.channels[hiddenChannel]) },
		func(g *guild) { r.ban(g, g.channels[hiddenChannel], g.moderator) },
		func(g *guild) { r.click(g, r.member(g), g.highRole) },
		func(g *guild) {
			r.post(g, g.channels[slowChannel])
			r.write(g, "!say", g.owner, g.channels[slowChannel])
		},
		func(g *guild) {
			doomed := g.channels[doomedChannel]
			if _, exists := r.Sim.ChannelGuild(doomed); exists {
				r.write(g, "!say", g.owner, doomed)
				r.Must(r.Sim.DeleteChannel(doomed))
			}
			r.post(g, doomed)
		},
		func(g *guild) {
			for range 8 { // more than a route takes before it is paused
				r.click(g, g.members[0], g.highRole)
			}
		},
	}
}

func (r *refusalRun) member(g *guild) sim.ID { return g.members[r.rng.IntN(len(g.members))] }

// newEvent returns the name of a new event.
func (r *refusalRun) newEvent() string {
	r.events++
	return fmt.Sprint("e", r.events)
}

// say has a user write a command whose text mentions everybody.
func (r *refusalRun) say(g *guild, verb string, user, channel, target sim.ID) (event string) {
	event = r.newEvent()
	text := fmt.Sprintf("%s %s %v @everyone @here <@&%v> <@%v>", verb, event, target, g.role, user)
	_, err := r.Sim.Say(sim.Say{Channel: channel, User: user, Content: text})
	r.Must(err)
	return event
}

func (r *refusalRun) write(g *guild, verb string, user, channel sim.ID, answers ...string) {
	r.expect(g, r.say(g, verb, user, channel, g.channels[logChannel]), 0, answers...)
}

func (r *refusalRun) post(g *guild, target sim.ID) {
	r.say(g, "!post", g.owner, g.channels[openChannel], target)
}

// question is one that a user is going to answer.
type question struct {
	guild         *guild
	channel, user sim.ID
	asked         time.Time
}

// ask has a new member ask for a question, so that no other message is taken for the answer.
func (r *refusalRun) ask(g *guild, channel sim.ID) {
	user := r.join(g)
	event := r.say(g, "!ask", user, channel, channel)
	r.expect(g, event, 0, "question")
	r.questions[event] = question{g, channel, user, time.Now()}
}

// answerQuestions answers those that are shown, and forgets those that a refusing guild doesn't show.
func (r *refusalRun) answerQuestions() {
	for event, q := range r.questions {
		if len(r.log.successes(event+"-question")) > 0 {
			_, err := r.Sim.Say(sim.Say{Channel: q.channel, User: q.user, Content: "@everyone"})
			r.Must(err)
			r.expect(q.guild, event, 0, "thanks")
			delete(r.questions, event)
		} else if q.guild.refuses && time.Since(q.asked) > 5*time.Second {
			r.unshown[event] = q
			delete(r.questions, event)
		}
	}
}

func (r *refusalRun) join(g *guild) sim.ID {
	user, err := r.Sim.Join(g.id)
	r.Must(err)
	return user
}

// ban has the owner ban a user; with 0, one who has just joined.
func (r *refusalRun) ban(g *guild, channel, user sim.ID) {
	if user == 0 {
		user = r.join(g)
	}
	event := r.newEvent()
	options := stringOptions("event", event, "user", user.String(), "log", g.channels[logChannel].String())
	x, err := r.Sim.Interact(sim.Interact{Channel: channel, User: g.owner, Name: "ban", Options: options})
	r.Must(err)
	r.expect(g, event, x.ID, "ban", "answer", "log")
}

func (r *refusalRun) click(g *guild, user, role sim.ID) {
	event := r.newEvent()
	button := map[string]any{"component_type": 2, "custom_id": fmt.Sprintf("role/%s/%v", event, role)}
	x, err := r.Sim.Interact(sim.Interact{Channel: g.channels[openChannel], User: user, Type: 3, Data: button})
	r.Must(err)
	r.expect(g, event, x.ID, "role", "answer")
}
