//go:build workers && linux

package workers

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/testkit/richguilds"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// The bots of these tests answer each command with "NAME PID;". For /dump they first write their library's cache as
// JSON to the file NAME.cache. NAME is that of the file CALLS, without its ending.

var (
	fewIntents   = discord.IntentGuilds | discord.IntentGuildMessages | discord.IntentMessageContent
	usualIntents = discord.IntentsDefault | discord.IntentMessageContent | discord.IntentGuildMembers
)

// cachingLibrary is a library with a bot that dumps its cache.
type cachingLibrary struct {
	name    string
	command func(t *testing.T) []string
}

var cachingLibraries = []cachingLibrary{
	{"discordjs", func(t *testing.T) []string { return withProgram(discordJS.command(t), "cached") }},
	{"discordpy", func(t *testing.T) []string { return []string{discordPy.command(t)[0], "cached.py", "discord"} }},
	{"py-cord", inOwnPython(forks[0], "cached.py", "discord")},
	{"nextcord", inOwnPython(forks[1], "cached.py", "nextcord")},
	{"disnake", inOwnPython(forks[2], "cached.py", "disnake")},
	{"hikari", inOwnPython(fork{"hikari", "import hikari"}, "cachedhikari.py")},
	{"discordgo", inGo("discordgo")},
	{"disgo", inGo("disgo")},
}

func inOwnPython(f fork, args ...string) func(t *testing.T) []string {
	return func(t *testing.T) []string { return append([]string{f.python(t)}, args...) }
}

func inGo(library string) func(t *testing.T) []string {
	return func(t *testing.T) []string {
		program, err := testproc.Build(t.Context(), "../clients/"+library, "./cached", t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		return []string{program}
	}
}

func inCachingLibraries(t *testing.T, libraries []cachingLibrary, test func(t *testing.T, command []string)) {
	t.Parallel()
	for _, l := range libraries {
		t.Run(l.name, func(t *testing.T) {
			t.Parallel()
			test(t, l.command(t))
		})
	}
}

func TestCacheOfRichGuilds(t *testing.T) { testCaches(t, richData) }

func TestCacheOfRecordedGuilds(t *testing.T) { testCaches(t, recordedData) }

// testCaches: after a restart and after a lost node, a worker answers a command, and its cache is right.
func testCaches(t *testing.T, read func(*testing.T) guildData) {
	read(t) // which may skip the test
	inCachingLibraries(t, cachingLibraries, func(t *testing.T, command []string) {
		for name, intents := range map[string]discord.Intents{
			"few": fewIntents, "usual": usualIntents, "all": discord.IntentsAll,
			"unprivileged": discord.IntentsDefault | discord.IntentMessageContent,
		} {
			t.Run(name, func(t *testing.T) {
				if testing.Short() && name == "unprivileged" {
					t.Skip("long form: the short one has three sets of intents")
				}
				t.Parallel()
				x := newCacheRun(t, read(t), command, intents)
				x.startWorker()
				x.startControl("running")
				x.compare("at the start", "running", "running")
				x.playEvents()
				x.startControl("restarted")
				x.compare("after the events", "restarted", "running") // it may lack nothing of the running one
				x.restart()
				x.compare("after a restart", "running", "restarted")
				x.wantModeratorsRoles()
				x.loseNode()
				x.compare("after a lost node", "running", "restarted")
				x.discord.play(writtenNow(x.data.later), nil)
				x.compare("after later events", "running", "restarted")
			})
		}
	})
}

// Without botnode, discord.py forgets its guilds in a new session. A worker gets no second READY.
func TestCacheAfterANewSession(t *testing.T) {
	inCachingLibraries(t, cachingLibraries[1:2], func(t *testing.T, command []string) {
		for name, intents := range map[string]discord.Intents{"usual": usualIntents, "all": discord.IntentsAll} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				const staying = 3 // the other guilds come, go, or have an outage
				data := richData(t)
				data.before = data.before[:staying]
				x := newCacheRun(t, data, command, intents)
				x.startWorker()
				x.discord.endSessions(data.after[:staying])
				x.awaitSessions(intents)
				x.startControl("restarted")
				x.compare("after a new session", "restarted", "restarted")
			})
		}
	})
}

// A bot with chunk_guilds_at_startup=False has only the members that it has asked for. One of them loses a role while
// there is no session.
func TestRolesAfterANewSessionWithoutChunks(t *testing.T) {
	inCachingLibraries(t, cachingLibraries[1:2], func(t *testing.T, command []string) {
		for _, members := range []string{"one", "all"} {
			t.Run(members, func(t *testing.T) {
				t.Parallel()
				const staying = 3
				data := richData(t)
				data.before = data.before[:staying]
				x := newCacheRun(t, data, command, usualIntents)
				x.setup.env = append(x.setup.env, "ASKS_FOR="+members)
				x.setup.oneNode = true
				x.startWorker()
				x.discord.endSessions(data.after[:staying])
				x.awaitSessions(usualIntents)
				x.startControl("restarted")
				if members == "all" {
					x.compare("after a new session", "restarted", "restarted")
				}
				x.dump()
				x.wantModeratorsRoles()
			})
		}
	})
}

// cacheRun is a bot on three nodes, and its controls, on a scripted Discord.
type cacheRun struct {
	*cluster
	discord  *scriptedDiscord
	data     guildData
	intents  discord.Intents
	pids     map[string]int // of the worker and of the controls, by name
	commands int
	// dumps are those of the last command, by name.
	dumps map[string]cacheDump
}

// newCacheRun starts Discord, and no node yet.
func newCacheRun(t *testing.T, data guildData, command []string, intents discord.Intents) *cacheRun {
	s := newSite(t, 1)
	x := &cacheRun{data: data, discord: newScriptedDiscord(s, data.ready, data.before), pids: map[string]int{}}
	const script = `while [ -e hold ]; do sleep 0.1; done; INTENTS=$(cat intents) exec "$@"`
	x.cluster = &cluster{site: s, calls: &recording{path: s.path("worker.calls")}, setup: setup{
		command: append([]string{"sh", "-c", script, "sh"}, command...), env: []string{"FETCH=" + data.moderator},
	}}
	x.Token = ""
	x.configure("")
	x.setIntents(intents)
	return x
}

// configure writes the nodes' configuration, with further settings of the bot.
func (x *cacheRun) configure(more string) {
	const format = "bots: {default: {discord_api: %q, shards: %d, rest_per_second: %d%s}}\n"
	x.Config = x.File("botnode.yaml", fmt.Sprintf(format, x.discord.url+"/api/v10", shards, rest.Unlimited, more))
}

func (x *cacheRun) setIntents(intents discord.Intents) {
	x.intents = intents
	x.File("intents", fmt.Sprint(uint64(intents)))
}

func (x *cacheRun) startWorker() {
	x.T.Helper()
	x.bootstrap()
	x.awaitWorker(0)
}

// awaitWorker waits until a process other than the old one is ready, and the cluster has its intents.
func (x *cacheRun) awaitWorker(old int) {
	x.T.Helper()
	wait.For(x.T, "a new process is ready", func() error {
		ready := x.calls.ofKind("ready")
		if len(ready) > 0 {
			x.pids["worker"] = ready[len(ready)-1].pid
		}
		return wait.That(x.pids["worker"] != old, "%d were ready before", len(ready))
	})
	x.awaitSessions(x.intents)
}

// awaitSessions waits until the cluster has sessions with these intents, and has stored all their events.
func (x *cacheRun) awaitSessions(intents discord.Intents) {
	x.T.Helper()
	wait.For(x.T, "the cluster has all events", func() error {
		st, err := x.status(x.living())
		if err != nil || len(st.Shards) != shards {
			return cmp.Or(err, fmt.Errorf("%d shards", len(st.Shards)))
		}
		for _, s := range st.Shards {
			has, seq := x.discord.session(s.SessionID)
			isSettled := s.State == "ready" && !s.Succeeding && has.Has(intents) && s.Seq == seq
			err = errors.Join(err, wait.That(isSettled, "%+v has the intents %v, and %d events", s, has, seq))
		}
		return err
	})
}

func (x *cacheRun) startControl(name string) {
	x.T.Helper()
	calls := &recording{path: x.path(name + ".calls")}
	env := append([]string{"CALLS=" + calls.path, "DISCORD_URL=" + x.discord.url, "DISCORD_TOKEN=" + x.Sim.Token()},
		x.setup.env...)
	p := x.spawn(name, testcluster.Discord, testproc.Options{Path: "/bin/sh", Args: x.setup.command[1:], Env: env})
	x.pids[name] = p.PID()
	wait.For(x.T, name+" is ready", func() error { return calls.has("ready", p.PID()) })
}

// playEvents sends the events, and waits until the commands among them are answered.
func (x *cacheRun) playEvents() {
	x.T.Helper()
	x.data.moveToNow()
	x.discord.play(x.data.events, x.data.after)
	for _, e := range x.data.events {
		if e.Type == discord.EventInteractionCreate {
			x.awaitAnswer("worker", textAt(e.Data, "token"))
		}
	}
	x.awaitSessions(x.intents)
	if x.intents.Has(discord.IntentGuildPresences) {
		x.awaitOnlineMembers(x.data.after)
	}
}

// awaitOnlineMembers waits until the cluster has asked for those of whom Discord has sent only a presence.
func (x *cacheRun) awaitOnlineMembers(guilds [][]byte) {
	x.T.Helper()
	for _, guild := range guilds {
		path := "/v1/cache/guilds/" + textAt(guild, "id") + "/members?limit=1000"
		for _, presence := range listAt(withSimulatorsID(guild), "presences") {
			user := textAt(presence, "user", "id")
			wait.For(x.T, "the cluster has a member who is online", func() error {
				var members json.RawMessage
				err := x.Request(http.MethodGet, x.living(), path, nil, &members)
				return cmp.Or(err, wait.That(strings.Contains(string(members), user), "it lacks %s", user))
			})
		}
	}
}

func (x *cacheRun) awaitAnswer(name, token string) {
	x.T.Helper()
	wait.For(x.T, name+" has answered a command", func() error {
		answers := x.discord.answersTo(token)
		want := fmt.Sprint(name, " ", x.pids[name], ";")
		return wait.That(strings.Contains(answers, want), "the answers: %s", answers)
	})
}

func (x *cacheRun) restart() {
	x.T.Helper()
	_, err := x.Client("joe").Worker().RestartWithin(x.T.Context(), 0)
	x.Must(err)
	x.awaitWorker(x.pids["worker"])
}

func (x *cacheRun) loseNode() {
	x.T.Helper()
	x.end(syscall.SIGKILL, x.active().node)
	x.awaitWorker(x.pids["worker"])
}

func (x *cacheRun) sendDumpCommand() (token string) {
	x.T.Helper()
	x.awaitSessions(x.intents) // so that the command follows the events of all shards
	x.commands++
	token = fmt.Sprint("dump", x.commands)
	x.discord.play([]richguilds.Event{dumpCommand(token)}, nil)
	return token
}

// dump has all bots write their caches, and reads them.
func (x *cacheRun) dump() {
	x.T.Helper()
	token := x.sendDumpCommand()
	x.dumps = map[string]cacheDump{}
	for name := range x.pids {
		x.awaitAnswer(name, token)
		dump := x.parse([]byte(x.contents(x.path(name + ".cache"))))
		if !strings.Contains(fmt.Sprint(dump), textAt(listAt(x.data.before[0], "channels")[0], "name")) {
			x.T.Fatalf("%s has dumped no channel", name)
		}
		x.dumps[name] = dump
	}
}

// eventually repeats a check until it passes, since libraries and nodes fetch members in the background.
func (x *cacheRun) eventually(when string, check func() error) {
	x.T.Helper()
	const patience = 10 * time.Second
	if err := wait.Try(patience, check); err != nil {
		x.T.Errorf("%s:\n%v", when, err)
	}
}

func (x *cacheRun) compare(when, running, restarted string) {
	x.T.Helper()
	x.eventually(when, func() error {
		x.dump()
		return x.judge(x.dumps["worker"], x.dumps[running], x.dumps[restarted])
	})
}

func (x *cacheRun) judge(worker, running, restarted cacheDump) error {
	if x.intents.Has(discord.IntentGuildMembers) {
		return worker.withoutSpareMembers(x.discord.members(), running, restarted).judge(running, restarted)
	}
	return worker.without(memberCount).judge(running, restarted.without(memberCount))
}

// wantModeratorsRoles checks what a library returns when it is asked for a member who has written and then lost a role.
// Without the members intent, a bot that has never stopped still has the role, so compare would allow it.
func (x *cacheRun) wantModeratorsRoles() {
	x.T.Helper()
	if got, want := x.dumps["worker"]["/fetched"], x.dumps["restarted"]["/fetched"]; got != want {
		x.T.Errorf("the moderator has the roles %s, and %s after a plain restart", got, want)
	}
}
