package protocol

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// Without botnode, a program's place in a voice channel ends with its gateway session. The cluster's session outlives
// the program, so the bot stays in the channel as a "ghost". This file does what the end of the session would have
// done. A copy claims a guild with its first request to join there, and a ghost that no copy claims has to leave.
//
// The ghost doesn't leave as soon as its program has ended, because Lavalink may still be playing. A program that
// resumes such music asks to join like any other, since without botnode it would have a new session.

const (
	// ghostWait is how long a ghost stays without a claim. Lavalink waits as long for its client by default.
	ghostWait = time.Minute
	// ghostSearchEvery is how often a node looks for ghosts.
	ghostSearchEvery = 10 * time.Second
	// departureWait is how long a request to join waits for Discord to confirm that the ghost has left. Discord may
	// ignore the request to leave, if the bot is in the channel through another session.
	departureWait = 3 * time.Second
)

// claims are the guilds in which a copy has asked to join a voice channel.
type claims struct {
	// joinedAfter has the journal's last position when the first request to join went to Discord. Events up to there
	// are about an earlier program's connection. While that request is in waiting, all events are.
	joinedAfter map[discord.Snowflake]uint64
	waiting     []*waitingJoin
	// unconfirmed are the guilds whose request to join was sent before Discord had confirmed the ghost's departure.
	unconfirmed []discord.Snowflake
}

// waitingJoin is a request to join that waits for a ghost to leave.
type waitingJoin struct {
	guild   discord.Snowflake
	payload []byte
	// leave sends the request to leave. giveUpAt is 0 until that call has ended.
	leave    *Call
	giveUpAt Time
}

func (c *claims) has(guild discord.Snowflake) bool {
	_, claimed := c.joinedAfter[guild]
	return claimed
}

func (c *claims) set(guild discord.Snowflake, pos uint64) {
	if c.joinedAfter == nil {
		c.joinedAfter = map[discord.Snowflake]uint64{}
	}
	c.joinedAfter[guild] = pos
}

// claim takes a request that the copy is allowed to make, and reports whether it goes to Discord now. Discord names a
// voice server only if a request changes something. So if a ghost is in the guild, the bot leaves before it joins.
func (j *voiceJoins) claim(b *fsm.Bot, guild discord.Snowflake, payload []byte) (send bool) {
	claims := &j.claims
	if i := slices.IndexFunc(claims.waiting, func(w *waitingJoin) bool { return w.guild == guild }); i >= 0 {
		claims.waiting[i].payload = payload
		return false
	}
	if claims.has(guild) || !namesChannel(payload) {
		return true
	}
	if !j.supervisor.isInVoice(b, guild) {
		claims.set(guild, b.LastPos)
		return true
	}
	claims.set(guild, math.MaxUint64)
	join := &waitingJoin{guild: guild, payload: payload, leave: j.supervisor.leaveVoice(guild)}
	claims.waiting = append(claims.waiting, join)
	return false
}

// joinAfterGhosts sends the requests to join whose ghosts have left.
func (j *voiceJoins) joinAfterGhosts(b *fsm.Bot) {
	claims := &j.claims
	claims.waiting = slices.DeleteFunc(claims.waiting, func(join *waitingJoin) (sent bool) {
		if join.leave.pending() {
			return false
		}
		if join.giveUpAt == 0 {
			join.giveUpAt = j.now() + departureWait
		}
		if j.supervisor.isInVoice(b, join.guild) && !j.host.due(join.giveUpAt) {
			return false
		}
		if namesChannel(join.payload) {
			claims.set(join.guild, b.LastPos)
			if j.supervisor.isInVoice(b, join.guild) {
				claims.unconfirmed = append(claims.unconfirmed, join.guild)
			}
		} else { // the program has changed its mind, and may wait for the event that the bot has left
			delete(claims.joinedAfter, join.guild)
		}
		j.noteRequest(join.guild, join.payload, true, j.now())
		j.supervisor.updateVoice(join.guild, join.payload)
		return true
	})
}

// isAboutGhost reports whether an event is about the voice connection of an earlier program, in a guild that the copy
// has claimed since. A library would take the event for the answer to its own request, and give up if the bot has left.
//
// A departure from before the login of a copy that starts alone needs no claim, which may still be on its way.
func (j *voiceJoins) isAboutGhost(e *fsm.Entry) bool {
	precedesLogin := j.startsAlone() && e.Pos <= j.copy.absence.login.pos
	isEarlierDeparture := precedesLogin && e.Type == discord.EventVoiceStateUpdate && !namesChannel(e.Raw)
	precedesClaim := e.Pos <= j.claims.joinedAfter[e.Guild]
	return (precedesClaim || isEarlierDeparture) && isOwnVoiceEvent(e, j.supervisor.botUser)
}

// noteLateDeparture takes an event that the copy has read. After a request to join that didn't wait for it, the first
// change of the bot's voice state may still be the ghost's departure.
func (j *voiceJoins) noteLateDeparture(e *fsm.Entry) {
	claims := &j.claims
	i := slices.Index(claims.unconfirmed, e.Guild)
	if i < 0 || !isOwnVoiceEvent(e, j.supervisor.botUser) || j.isAboutGhost(e) {
		return
	}
	claims.unconfirmed = slices.Delete(claims.unconfirmed, i, i+1)
	if e.Type == discord.EventVoiceStateUpdate && !namesChannel(e.Raw) {
		claims.set(e.Guild, e.Pos)
	}
}

// ghosts are the voice channels that a supervisor's node has found without a claim.
type ghosts struct {
	foundAt  map[discord.Snowflake]Time
	searchAt Time
}

// removeGhosts takes the bot out of the voice channels that no copy has claimed for ghostWait. It needs no copy, so it
// also works while the worker is stopped or keeps crashing.
func (s *Supervisor) removeGhosts(state *fsm.State) {
	b := state.Bot(s.ref.Bot)
	if b == nil || !s.isFresh(s.host.at) || !s.host.due(s.ghosts.searchAt) {
		return
	}
	now := s.host.at.Now
	earlier := s.ghosts.foundAt
	s.ghosts = ghosts{foundAt: map[discord.Snowflake]Time{}, searchAt: now + ghostSearchEvery}
	if hasOtherPrograms(b) {
		return
	}
	for _, guild := range b.VoiceGuilds() {
		if s.mayBeClaimed(state, guild) {
			continue
		}
		foundAt, wasFound := earlier[guild]
		if !wasFound {
			foundAt = now
		}
		if now-foundAt >= ghostWait && !s.mayYetBeClaimed(guild) {
			s.leaveVoice(guild)
		} else {
			s.ghosts.foundAt[guild] = foundAt
		}
	}
}

// hasOtherPrograms reports whether Go handlers or clients of the proxy share the bot with the worker. The node doesn't
// learn which channels they have joined.
func hasOtherPrograms(b *fsm.Bot) bool {
	hasHandlers := func(i fsm.Interest) bool { return len(i.Handlers) > 0 }
	isClient := func(reader string) bool { return reader != fsm.HandlerOf(fsm.WorkerConsumer) }
	return slices.ContainsFunc(b.InterestList(), hasHandlers) ||
		slices.ContainsFunc(b.Readers(discord.EventVoiceServerUpdate), isClient)
}

// mayBeClaimed reports whether a copy at this node has claimed a guild, or a copy at another node may have. In that
// case the other node looks for the ghost.
func (s *Supervisor) mayBeClaimed(state *fsm.State, guild discord.Snowflake) bool {
	if s.anyCopyOfBot(func(c *WorkerCopy) bool { return c.voice.claims.has(guild) }) {
		return true
	}
	runsElsewhere := func(cp fsm.Copy) bool {
		starts := cp.State == fsm.CopyStarting || cp.State == fsm.CopyReady
		isAboutToServe := starts && !cp.Standby
		mayJoin := isAboutToServe || cp.Serves()
		return cp.Node != s.host.Self && !cp.IsManager && mayJoin
	}
	return slices.ContainsFunc(state.Bot(s.ref.Bot).ConsumerNames(), func(name string) bool {
		consumer := consumerOf(state, fsm.ConsumerRef{Bot: s.ref.Bot, Consumer: name})
		return consumer.Shards.HasGuild(guild) && slices.ContainsFunc(consumer.Copies, runsElsewhere)
	})
}

// mayYetBeClaimed reports whether a copy for a guild is still starting at this node, or has only just begun to serve.
// An overdue start doesn't count, since it may never end.
func (s *Supervisor) mayYetBeClaimed(guild discord.Snowflake) bool {
	return s.anyCopyOfBot(func(c *WorkerCopy) bool {
		starts := c.life.isLoading() || !c.status.hasServedFor(joinWait, c.now())
		mayJoinSoon := starts && !c.life.startup.isReportedSlow && !c.isWaitingStandby()
		return mayJoinSoon && c.Shards.HasGuild(guild) && !c.family.isManager
	})
}

// anyCopyOfBot reports whether match is true for a copy of the supervisor's bot at this node.
func (s *Supervisor) anyCopyOfBot(match func(*WorkerCopy) bool) bool {
	return slices.ContainsFunc(s.host.workers, func(c *WorkerCopy) bool { return c.Ref.Bot == s.ref.Bot && match(c) })
}

// isInVoice reports whether the cluster's cache has the bot in a voice channel of a guild.
func (s *Supervisor) isInVoice(b *fsm.Bot, guild discord.Snowflake) bool {
	_, isIn := b.Cache().VoiceState(guild, s.botUser)
	return isIn
}

// updateVoice sends an Update Voice State (op 4) to Discord.
func (s *Supervisor) updateVoice(guild discord.Snowflake, payload []byte) *Call {
	call := &Call{}
	s.host.emit(UpdateVoice{Call: call, Bot: s.ref.Bot, Guild: guild, D: payload})
	return call
}

func (s *Supervisor) leaveVoice(guild discord.Snowflake) *Call {
	const leave = `{"guild_id":"%d","channel_id":null,"self_mute":false,"self_deaf":false}`
	return s.updateVoice(guild, fmt.Appendf(nil, leave, guild))
}
