//go:build workers && linux

package workers

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/goal"
	"github.com/botnode/botnode/internal/testkit/wait"
)

func TestWorkerSeesItsOwnChanges(t *testing.T) {
	t.Parallel()
	play := func(x *botRun) {
		x.moveShardsAway()
		x.swapRoles()
		x.changeDuringARestart()
	}
	all := replayingAll()
	underBoth(t, kind{name: "one-node", program: "moderator", flags: all}, byKill, play)
	underBoth(t, kind{name: "three-nodes", program: "moderator", flags: all, long: true}, byNodeLoss, play)
	underBoth(t, kind{name: "no-backlog", program: "moderator", long: true}, byNodeLoss, play)
}

// moveShardsAway has another node than the worker's read all shards, if there are several nodes.
func (x *botRun) moveShardsAway() {
	x.how = byKill
	if x.node == nil || x.node.setup.oneNode {
		return
	}
	other := nodes[(slices.Index(nodes, x.node.active().node)+1)%len(nodes)]
	for shard := range shards {
		x.OK("joe", "shard", "move", strconv.Itoa(shard), "--to", other)
	}
}

// swapRoles has members of all guilds use a command that adds the role a, and then removes the role b.
func (x *botRun) swapRoles() {
	uses := 20
	if testing.Short() {
		uses = 4
	}
	roleA := map[sim.ID]sim.ID{}
	for _, guild := range x.Sim.GuildIDs() {
		roleA[guild] = x.made(x.Sim.CreateRole(guild, "a"))
		x.made(x.Sim.CreateRole(guild, "b"))
	}
	wrong := 0
	var took []time.Duration
	for i, channel := range x.channels[:uses] {
		guild, _ := x.Sim.ChannelGuild(channel)
		user := x.made(x.Sim.Join(guild))
		began := time.Now()
		_, err := x.Sim.Interact(sim.Interact{Channel: channel, User: user, Name: "swap"})
		x.Must(err)
		wait.Until(x.T, "the roles are swapped", func() bool { return len(x.Visible("swapped")) > i })
		shown := x.Sim.Ledger().ShownFrom(0)
		took = append(took, shown[len(shown)-1].At.Sub(began))
		if !slices.Contains(x.member(guild, user).Roles, roleA[guild]) {
			wrong++
		}
	}
	x.T.Logf("FIGURE the command is answered after %v", goal.Median(took).Round(time.Millisecond))
	x.wantNone(wrong, uses, "members have lost their new role")
}

// changeDuringARestart has the bot open a ticket while it loads, and one in its backlog. There a member also asks for
// two roles, so that the second message has the member without the first role.
func (x *botRun) changeDuringARestart() {
	guild, _ := x.Sim.ChannelGuild(x.channels[0])
	user := x.made(x.Sim.Join(guild))
	roles := []sim.ID{x.made(x.Sim.CreateRole(guild, "c")), x.made(x.Sim.CreateRole(guild, "d"))}
	x.File("ticket-at-start.log", "")
	bringBack := x.takeAway()
	hasBacklog := x.node != nil && x.node.replaysAll()
	if !hasBacklog { // the commands would be lost, so their users wait
		bringBack()
		x.await("opened", 1)
	}
	commands := []string{"!ticket", "!role c", "!role d"}
	each(time.Second, func(i int) bool {
		x.sayAs(user, commands[i])
		return i+1 < len(commands)
	})
	if hasBacklog {
		bringBack()
	}
	x.await("opened", 2)
	x.await("given", 2)
	x.awaitRestart()

	public := slices.DeleteFunc(x.recordedIDs("opened"), x.deniesViewAndSend)
	x.wantNone(len(public), 2, "tickets are public")
	x.wantNone(len(x.records("stale")), 2, "new roles weren't in the cache")
	has := func(role sim.ID) bool { return slices.Contains(x.member(guild, user).Roles, role) }
	x.wantNone(len(slices.DeleteFunc(roles, has)), 2, "roles are gone again")
	gained := slices.DeleteFunc(x.recordedWords("gained"), func(role string) bool { return role == "a" })
	if !slices.Equal(gained, []string{"c", "d"}) {
		x.T.Errorf("the listener has seen the member gain the roles %v", gained)
	}
}

func (x *botRun) made(id sim.ID, err error) sim.ID {
	x.T.Helper()
	x.Must(err)
	return id
}

func (x *botRun) sayAs(user sim.ID, text string) sim.ID {
	x.T.Helper()
	return x.made(x.say(sim.Say{Channel: x.channels[0], User: user, Content: text}))
}

func (x *botRun) recordedWords(kind string) (words []string) {
	for _, c := range x.records(kind) {
		words = append(words, strings.Fields(c.text)[2])
	}
	return words
}

func (x *botRun) recordedIDs(kind string) (ids []sim.ID) {
	for _, word := range x.recordedWords(kind) {
		id, err := strconv.ParseUint(word, 10, 64)
		ids = append(ids, x.made(sim.ID(id), err))
	}
	return ids
}

// trueMember is a member as Discord has it.
type trueMember struct {
	Roles         []sim.ID
	TimedOutUntil string `json:"communication_disabled_until"`
}

func (x *botRun) member(guild, user sim.ID) (m trueMember) {
	truth, _ := x.Sim.Truth(guild)
	x.Must(json.Unmarshal(truth.Members[user], &m))
	return m
}

func (x *botRun) deniesViewAndSend(channel sim.ID) bool {
	const view, send = 1 << 10, 1 << 11
	guild, _ := x.Sim.ChannelGuild(channel)
	truth, _ := x.Sim.Truth(guild)
	var fields struct {
		Overwrites []struct{ Deny json.Number } `json:"permission_overwrites"`
	}
	x.Must(json.Unmarshal(truth.Channels[channel], &fields))
	return len(fields.Overwrites) == 1 && fields.Overwrites[0].Deny.String() == strconv.Itoa(view|send)
}
