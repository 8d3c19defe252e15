//go:build workers && linux

package workers

import (
	"encoding/json"
	"errors"
	"iter"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/testkit/richguilds"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// cachingGoBot answers /dump with "go;", when it has written its Cache to the file go.cache.
var cachingGoBot = testbot.Bot{Name: "caching", New: func(*testbot.Process) *botnode.Bot {
	b := botnode.New()
	botnode.Slash(b, "dump", "Dump the cache", func(i *botnode.Interaction, _ struct{}) error {
		dump, err := dumpGuilds(i.Cache())
		if err != nil {
			return err
		}
		return errors.Join(os.WriteFile("go.cache", dump, 0o600), i.Reply("go;"))
	})
	return b
}}

// typedGuild is a guild with its lists, in the types that a Go bot gets.
type typedGuild struct {
	Guild           dgo.Guild
	Channels        []dgo.GuildChannel
	Threads         []dgo.GuildThread
	Roles           []dgo.Role
	Emojis          []dgo.Emoji
	Stickers        []dgo.Sticker
	Members         []dgo.Member
	Presences       []dgo.Presence
	VoiceStates     []dgo.VoiceState
	StageInstances  []dgo.StageInstance
	ScheduledEvents []dgo.GuildScheduledEvent
	Sounds          []dgo.SoundboardSound
}

func dumpGuilds(c *botnode.Cache) ([]byte, error) {
	var err error
	guilds := map[string]typedGuild{}
	for _, g := range listOf(c.Guilds(), &err) {
		guilds[g.ID.String()] = typedGuild{
			Guild: g, Channels: listOf(c.Channels(g.ID), &err), Threads: listOf(c.Threads(g.ID), &err),
			Roles: listOf(c.Roles(g.ID), &err), Emojis: listOf(c.Emojis(g.ID), &err),
			Stickers: listOf(c.Stickers(g.ID), &err), Members: listOf(c.Members(g.ID), &err),
			Presences: listOf(c.Presences(g.ID), &err), VoiceStates: listOf(c.VoiceStates(g.ID), &err),
			StageInstances: listOf(c.StageInstances(g.ID), &err), Sounds: listOf(c.SoundboardSounds(g.ID), &err),
			ScheduledEvents: listOf(c.ScheduledEvents(g.ID), &err),
		}
	}
	unavailable, errOfList := c.UnavailableGuilds()
	for _, id := range unavailable {
		delete(guilds, id.String())
	}
	dump, errOfJSON := json.Marshal(guilds)
	return dump, errors.Join(err, errOfList, errOfJSON)
}

// listOf collects objects, and adds their errors to all.
func listOf[T any](objects iter.Seq2[T, error], all *error) (list []T) {
	for object, err := range objects {
		list = append(list, object)
		*all = errors.Join(*all, err)
	}
	return list
}

// nullTag matches the tags of a role for which null means true. disgo's own decoder takes them for false.
var nullTag = regexp.MustCompile(`("premium_subscriber"|"available_for_purchase"|"guild_connections"):null`)

// typedGuilds returns what dumpGuilds is to return for guilds as Discord holds them. Each object names its guild, also
// where Discord leaves that out inside a guild.
func (x *cacheRun) typedGuilds(guilds [][]byte) cacheDump {
	x.T.Helper()
	typed := map[string]typedGuild{}
	for _, guild := range guilds {
		if textAt(guild, "unavailable") == "true" {
			continue
		}
		id := textAt(guild, "id")
		lists := map[string]any{}
		for _, name := range []string{"channels", "threads", "roles", "emojis", "stickers", "members", "presences",
			"voice_states", "stage_instances", "guild_scheduled_events", "soundboard_sounds"} {
			list := listAt(guild, name)
			for i, object := range list {
				list[i] = withFields(object, map[string]any{"guild_id": id})
			}
			lists[name] = list
		}
		guild = nullTag.ReplaceAll(withFields(guild, lists), []byte("$1:true"))
		var g dgo.GatewayGuild
		x.Must(json.Unmarshal(withSimulatorsID(guild), &g))
		typed[id] = typedGuild{g.Guild, g.Channels, g.Threads, g.Roles, g.Emojis, g.Stickers, g.Members, g.Presences,
			g.VoiceStates, g.StageInstances, g.GuildScheduledEvents, g.SoundboardSounds}
	}
	encoded, err := json.Marshal(typed)
	x.Must(err)
	return x.parse(encoded)
}

// A Go bot has the guilds as Discord holds them, also after a restart of all nodes, and after a lost node.
func TestCacheOfAGoBot(t *testing.T) {
	t.Parallel()
	t.Run("rich", func(t *testing.T) { testCacheOfAGoBot(t, richData(t)) })
	t.Run("recorded", func(t *testing.T) { testCacheOfAGoBot(t, recordedData(t)) })
}

func testCacheOfAGoBot(t *testing.T, data guildData) {
	x := newCacheRun(t, data, nil, discord.IntentsAll)
	x.setup.command = nil
	x.Program.Bot = cachingGoBot
	x.configure(`, intents: all, caches: {presences: "on"}`)
	x.bootstrap()
	x.wantGoBotsGuilds("at the start", x.data.before)

	x.data.moveToNow()
	x.discord.play(x.data.events, x.data.after)
	x.wantGoBotsGuilds("after the events", x.data.after)
	x.end(syscall.SIGTERM, nodes...)
	x.launch(nodes...)
	x.wantGoBotsGuilds("after a restart", x.data.after)
	x.end(syscall.SIGKILL, x.OwnerOf(0))
	x.wantGoBotsGuilds("after a lost node", x.data.after)
}

// wantGoBotsGuilds checks that the bot has all that a new session is sent, and nothing that Discord doesn't hold.
func (x *cacheRun) wantGoBotsGuilds(when string, guilds [][]byte) {
	x.T.Helper()
	const threshold = 250
	var sent [][]byte
	for _, guild := range guilds {
		sent = append(sent, richguilds.AsSent(guild, x.intents, threshold).Data)
	}
	x.awaitOnlineMembers(guilds)
	x.eventually(when, func() error { return x.dumpGoBot().judge(x.typedGuilds(guilds), x.typedGuilds(sent)) })
}

func (x *cacheRun) dumpGoBot() cacheDump {
	x.T.Helper()
	token := x.sendDumpCommand()
	wait.Until(x.T, "it is answered", func() bool { return strings.Contains(x.discord.answersTo(token), "go;") })
	return x.parse([]byte(x.contents(x.path("go.cache"))))
}

func (x *cacheRun) parse(guilds []byte) cacheDump {
	x.T.Helper()
	dump, err := parseDump(guilds)
	x.Must(err)
	return dump
}
