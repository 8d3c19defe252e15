//go:build workers && linux

package workers

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// Discord allows two renames in ten minutes, so a request that waits for that limit outlasts the test.
func TestLockWaitsForNoRename(t *testing.T) {
	t.Parallel()
	underBoth(t, kind{name: "renames", program: "limited", long: true}, byKill, func(x *botRun) {
		thread, err := x.Sim.CreateThread(x.channels[1], "ticket")
		x.Must(err)
		for _, channel := range []sim.ID{x.channels[2], thread} {
			x.commandFor("renamed", channel, "!rename open")
			x.commandFor("renamed", channel, "!rename claimed")
			x.commandFor("limited", channel, "!rename closed")
			x.commandFor("locked", channel, "!lock")
			x.commandFor("limited", channel, "!rename reopened")
		}
	})
}

// Discord lists a guild's members once in 30 s for each session. A node's own check and all of a worker's processes
// share one session.
func TestWholeMemberListAfterANewSession(t *testing.T) {
	t.Parallel()
	underBoth(t, kind{name: "running", program: "limited", long: true}, byKill, func(x *botRun) {
		guild := x.Sim.AddGuild(2500)
		x.wantAllMembers(guild)
		x.replaceMemberUnseen(guild)
		x.awaitNewSessions()
		x.wantAllMembers(guild)
		x.beginRestart()
		x.awaitNextLogin()
		x.wantAllMembers(guild)
	})
	underBoth(t, kind{name: "away", program: "limited", long: true}, byKill, func(x *botRun) {
		guild := x.Sim.AddGuild(2500)
		x.wantAllMembers(guild)
		release := x.hold("start")
		x.beginRestart()
		newcomer := x.replaceMemberUnseen(guild)
		if x.node != nil {
			x.awaitNewSessions()
			wait.Until(x.T, "the node has checked the members", func() bool {
				return strings.Contains(x.OK("joe", "cache", "guild", guild.String(), "members"), newcomer.String())
			})
		}
		release()
		x.awaitNextLogin()
		x.wantAllMembers(guild)
		x.beginRestart()
		x.awaitNextLogin()
		x.wantAllMembers(guild)
	})
}

// commandFor writes a command, and returns the bot's next record of a kind.
func (x *botRun) commandFor(kind string, channel sim.ID, text string) call {
	x.T.Helper()
	before := len(x.records(kind))
	_, err := x.say(sim.Say{Channel: channel, Content: text})
	x.Must(err)
	x.await(kind, before+1)
	return x.records(kind)[before]
}

// wantAllMembers compares the bot's list of members with Discord's, by the XOR of their ids.
func (x *botRun) wantAllMembers(guild sim.ID) {
	x.T.Helper()
	truth, _ := x.Sim.Truth(guild)
	var want sim.ID
	for id := range truth.Members {
		want ^= id
	}
	got := x.commandFor("members", x.Sim.TextChannels(guild)[0], "!members "+want.String())
	if !strings.HasSuffix(got.text, fmt.Sprint(" ", want)) {
		x.T.Errorf("the bot's list differs from Discord's: got %s, want %s", got.text, want)
	}
}

// replaceMemberUnseen has one member leave and another join, without an event for the present sessions.
func (x *botRun) replaceMemberUnseen(guild sim.ID) (newcomer sim.ID) {
	x.T.Helper()
	for _, event := range []string{"GUILD_MEMBER_ADD", "GUILD_MEMBER_REMOVE"} {
		x.Must(x.Sim.Inject(sim.Fault{Kind: "withhold", Event: event, On: true}))
	}
	x.Must(x.Sim.Leave(guild, x.Sim.Members(guild)[500]))
	newcomer, err := x.Sim.Join(guild)
	x.Must(err)
	return newcomer
}

// awaitNewSessions ends all sessions, and waits until each is replaced.
func (x *botRun) awaitNewSessions() {
	x.T.Helper()
	old := x.Sim.LiveSessions()
	x.Must(x.Sim.Inject(sim.Fault{Kind: "invalid"}))
	wait.Until(x.T, "new sessions have their guilds", func() bool {
		ready := slices.DeleteFunc(x.Sim.LiveSessions(), func(s sim.SessionState) bool {
			isOld := slices.ContainsFunc(old, func(o sim.SessionState) bool { return o.ID == s.ID })
			return isOld || s.Seq == 0 || s.Pending > 0
		})
		return len(ready) == len(old)
	})
}

// awaitNextLogin waits until another process is ready, which is then the one that a restart ends.
func (x *botRun) awaitNextLogin() {
	x.T.Helper()
	old := x.pid
	wait.Until(x.T, "the next process is ready", func() bool {
		ready := x.records("ready")
		x.pid = ready[len(ready)-1].pid
		return x.pid != old
	})
}
