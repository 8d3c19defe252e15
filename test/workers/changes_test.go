//go:build workers && linux

package workers

import (
	"fmt"
	"maps"
	"slices"

	"github.com/botnode/botnode/discord/sim"
)

// kinds are the listeners that the messages and the changes make a bot call.
var kinds = []string{
	"message", "message_edit", "message_delete", "reaction_add", "reaction_remove", "member_join", "member_update",
	"member_leave", "voice", "channel_create", "channel_delete", "thread_create", "thread_delete", "role_create",
	"role_delete", "guild_join", "guild_leave",
}

// round is one change of each kind, and what they have made.
type round struct {
	name                                    string
	guild                                   sim.ID // where it happens
	channel, thread, role, member, newGuild sim.ID
	edited, liked                           question
}

// change is a step of a round.
type change struct {
	// later is the number of rounds that begin before the step is taken. What is made is gone again within one
	// restart of a bot. An object changes at most every two seconds: discord.py's listeners get the cache's own
	// objects, so on a busy machine the undisturbed copy would record a later state.
	later int
	do    func(r *round) error
}

// changes starts 20 changes a second, some of them to the messages of a load.
func (s *site) changes(messages *load) (stop func()) {
	guilds := s.Sim.GuildIDs()
	steps := slices.Concat(s.guildChanges(), s.memberChanges(), s.messageChanges(messages))
	var rounds []*round
	return s.repeat(20, func(i int) error {
		n, step := i/len(steps), steps[i%len(steps)]
		if n == len(rounds) {
			rounds = append(rounds, &round{name: fmt.Sprint("round-", n), guild: guilds[n%len(guilds)]})
		}
		if n < step.later {
			return nil
		}
		return step.do(rounds[n-step.later])
	})
}

// keep stores the id of what a change has made.
func keep(id *sim.ID) func(sim.ID, error) error {
	return func(made sim.ID, err error) error {
		*id = made
		return err
	}
}

func (s *site) guildChanges() []change {
	d := s.Sim
	return []change{
		{0, func(r *round) error { return keep(&r.channel)(d.CreateChannel(r.guild, r.name)) }},
		{0, func(r *round) error {
			_, err := d.Say(sim.Say{Channel: r.channel, Content: "this channel is about to go"})
			return err
		}},
		{0, func(r *round) error { return keep(&r.role)(d.CreateRole(r.guild, r.name)) }},
		{0, func(r *round) error { return keep(&r.thread)(d.CreateThread(d.TextChannels(r.guild)[0], r.name)) }},
		{0, func(r *round) error { return keep(&r.newGuild)(d.AddGuild(3), nil) }},
		{0, func(r *round) error { return d.DeleteChannel(r.channel) }},
		{1, func(r *round) error { return d.DeleteRole(r.guild, r.role) }},
		{1, func(r *round) error { return d.DeleteChannel(r.thread) }},
		{3, func(r *round) error { return d.RemoveGuild(r.newGuild) }},
	}
}

func (s *site) memberChanges() []change {
	d := s.Sim
	return []change{
		{0, func(r *round) error { return keep(&r.member)(d.Join(r.guild)) }},
		{3, func(r *round) error { return d.GiveRole(r.guild, r.member, s.lastingRole(r.guild)) }},
		{3, func(r *round) error { return d.JoinVoice(r.guild, r.member) }},
		{6, func(r *round) error { return d.Leave(r.guild, r.member) }},
	}
}

// lastingRole returns a role that a guild has from its beginning.
func (s *site) lastingRole(guild sim.ID) sim.ID {
	truth, _ := s.Sim.Truth(guild)
	return slices.Sorted(maps.Keys(truth.Roles))[1] // the first is @everyone
}

// messageChanges change messages that are at most six seconds old, which both libraries still have.
func (s *site) messageChanges(messages *load) []change {
	react := func(q question, remove bool) error {
		if q.id == 0 {
			return nil
		}
		_, err := s.Sim.React(sim.Reaction{Channel: q.channel, Message: q.id, Emoji: "👍", Remove: remove})
		return err
	}
	return []change{
		{0, func(r *round) (err error) {
			if r.edited = messages.take(120); r.edited.id != 0 {
				_, err = s.Sim.Edit(sim.Edit{Channel: r.edited.channel, Message: r.edited.id, Content: "edited"})
			}
			return err
		}},
		{1, func(r *round) error {
			if r.edited.id == 0 {
				return nil
			}
			return s.Sim.DeleteMessage(r.edited.channel, r.edited.id)
		}},
		{0, func(r *round) error {
			r.liked = messages.take(20)
			return react(r.liked, false)
		}},
		{2, func(r *round) error { return react(r.liked, true) }},
	}
}
