//go:build workers && linux

package workers

import (
	"encoding/json"
	"errors"
	"fmt"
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
	underBoth(t, kind{name: "one-node", program: "moderator"}, byKill, play)
	underBoth(t, kind{name: "three-nodes", program: "moderator", long: true}, byNodeLoss, play)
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
	if x.node == nil { // the commands would be lost, so their users wait
		bringBack()
		x.await("opened", 1)
	}
	commands := []string{"!ticket", "!role c", "!role d"}
	each(time.Second, func(i int) bool {
		x.sayAs(user, commands[i])
		return i+1 < len(commands)
	})
	if x.node != nil {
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

func TestWorkerDoesNotActOnWhatIsOver(t *testing.T) {
	t.Parallel()
	underBoth(t, kind{name: "given-up", program: "moderator"}, byKill, giveUpDuringARestart)
	underBoth(t, kind{name: "spam-filter", program: "moderator", long: true}, byKill, chatDuringAnOutage)
}

// giveUpDuringARestart has one member delete a command, and leave the channel that makes rooms. Another one stays.
func giveUpDuringARestart(x *botRun) {
	guild, _ := x.Sim.ChannelGuild(x.channels[0])
	x.write("!rooms")
	x.await("lounge", 1)
	create := x.recordedIDs("create")[0]
	impatient := x.made(x.Sim.Join(guild))
	patient := x.made(x.Sim.Join(guild))

	bringBack := x.takeAway()
	question := x.sayAs(impatient, "!help")
	x.sayAs(patient, "!help")
	x.Must(x.Sim.MoveVoice(guild, impatient, create))
	x.Must(x.Sim.MoveVoice(guild, patient, create))
	asked := time.Now()
	wait.Until(x.T, "the member has lost patience", func() bool { return time.Since(asked) > time.Second })
	x.Must(x.Sim.DeleteMessage(x.channels[0], question))
	x.Must(x.Sim.MoveVoice(guild, impatient, x.recordedIDs("lounge")[0]))
	bringBack()
	x.awaitRestart()

	moved := x.recordedIDs("moved")
	if x.node != nil { // a plain supervisor loses these
		x.awaitMessage("help")
		x.await("moved", 1)
		x.wantSuperseded(2, question, "undone")
		moved = slices.DeleteFunc(x.recordedIDs("moved"), func(user sim.ID) bool { return user == patient })
	}
	x.wantNone(len(moved), 1, "members were pulled out of their channel")
	x.wantNone(len(x.records("error")), 1, "deleted commands have failed")
}

// chatDuringAnOutage has a member write every 4 s for 20 s. The bot's filter allows five messages in 5 s.
func chatDuringAnOutage(x *botRun) {
	guild, _ := x.Sim.ChannelGuild(x.channels[0])
	innocent := x.made(x.Sim.Join(guild))
	spammer := x.made(x.Sim.Join(guild))
	bringBack := x.takeAway()
	x.sayAs(innocent, "!help")
	var messages []sim.ID
	each(4*time.Second, func(i int) bool {
		messages = append(messages, x.sayAs(innocent, fmt.Sprint("chat-", i)))
		return i < 5
	})
	bringBack()
	x.awaitRestart()
	for range 6 {
		x.sayAs(spammer, "spam")
	}
	wait.Until(x.T, "the spammer is timed out", func() bool { return x.member(guild, spammer).TimedOutUntil != "" })
	if until := x.member(guild, innocent).TimedOutUntil; until != "" {
		x.T.Errorf("the innocent member is timed out until %s", until)
	}
	if x.node != nil {
		x.awaitMessage("help")
		x.Must(x.calls.mentions("chat-5"))
		seen := slices.DeleteFunc(x.recordedWords("chat"), func(text string) bool { return text == "spam" })
		x.wantSuperseded(len(messages)-len(seen), messages[0], "newer chat")
	}
}

// wantSuperseded checks the status's count, and what `botnode why` says of a message.
func (x *botRun) wantSuperseded(count int, message sim.ID, reason string) {
	x.T.Helper()
	wait.For(x.T, "the owner is told", func() error {
		return errors.Join(
			x.node.says(fmt.Sprintf("superseded events (worker_replay):  %d\n", count), "worker", "status"),
			x.node.says("because of the setting worker_replay", "logs"),
			x.node.says(reason, "why", message.String()),
			x.node.says("worker_replay=all", "why", message.String()),
		)
	})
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
