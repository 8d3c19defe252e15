package proxy

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/worker/link"
)

// Commands go to the shard that has their guild, in order, and not beyond the
// client's own shard.
func TestCommandsGoToTheirShard(t *testing.T) {
	onBed(t, bedOptions{guilds: 4, shards: 4}, func(t *testing.T, b *bed) {
		c := b.nodes[0].dial("")
		c.begun(bedIntents, `,"shard":[0,2]`)
		voice := fmt.Sprintf(`{"guild_id":"%d","channel_id":null,"self_mute":false,"self_deaf":false}`, guildID(2))
		c.send(discord.OpVoiceStateUpdate, voice)
		c.send(discord.OpVoiceStateUpdate, fmt.Sprintf(`{"guild_id":"%d"}`, guildID(1))) // another client's
		sounds := fmt.Sprintf(`{"guild_ids":["%d","%d","%d"]}`, guildID(0), guildID(1), guildID(2))
		c.send(discord.OpRequestSoundboardSounds, sounds)
		c.send(discord.OpRequestChannelInfo, fmt.Sprintf(`{"guild_id":"%d","fields":["status"]}`, guildID(0)))
		for i, want := range []spoken{
			{2, discord.OpVoiceStateUpdate, voice},
			{0, discord.OpRequestSoundboardSounds, fmt.Sprintf(`{"guild_ids":["%d"]}`, guildID(0))},
			{2, discord.OpRequestSoundboardSounds, fmt.Sprintf(`{"guild_ids":["%d"]}`, guildID(2))},
			{0, discord.OpRequestChannelInfo, fmt.Sprintf(`{"guild_id":"%d","fields":["status"]}`, guildID(0))},
		} {
			if got := b.spokenNext(i); got != want {
				t.Errorf("%d: %+v, want %+v", i, got, want)
			}
		}
	})
}

// A presence is that of the bot's shard if the client has as many, else of all.
func TestPresence(t *testing.T) {
	onBed(t, bedOptions{guilds: 1, shards: 2}, func(t *testing.T, b *bed) {
		shown := func() (of [2]string, rev uint64) {
			b.nodes[0].View(func(s *fsm.State) {
				for i := range of {
					raw, _ := s.Bot(bedBot).PresenceOf(uint32(i))
					of[i] = string(raw)
				}
				rev = s.Bot(bedBot).PresenceRev()
			})
			return of, rev
		}
		p := func(name string) string {
			return `{"since":null,"activities":[{"name":"` + name + `","type":0}],"status":"idle","afk":false}`
		}
		all, one := b.nodes[0].dial(""), b.nodes[0].dial("")
		all.begun(0, `,"presence":`+p("a"))
		wait.Until(t, "IDENTIFY's", func() bool { of, _ := shown(); return of == [2]string{p("a"), p("a")} })
		one.begun(0, `,"shard":[1,2]`)
		one.send(discord.OpPresenceUpdate, p("b"))
		wait.Until(t, "one shard's", func() bool { of, _ := shown(); return of == [2]string{p("a"), p("b")} })
		all.send(discord.OpPresenceUpdate, p("c"))
		wait.Until(t, "of all", func() bool { of, _ := shown(); return of == [2]string{p("c"), p("c")} })
		_, before := shown()
		all.send(discord.OpPresenceUpdate, p("c"))
		all.send(discord.OpPresenceUpdate, `{"since":{},"status":"idle","activities":[null,{"name":"d","type":0}]}`)
		wait.Until(t, "the next", func() bool { of, _ := shown(); return strings.Contains(of[0], `"d"`) })
		if _, rev := shown(); rev != before+1 {
			t.Errorf("what was shown already was set again: %d changes", rev-before)
		}
	})
}

// What clients ask for reaches Discord in the proxy's own words, or not at all.
func TestInOurWords(t *testing.T) {
	t.Parallel()
	for _, x := range []struct {
		op   discord.Opcode
		d    string
		want string // "" for a refusal
	}{
		{discord.OpVoiceStateUpdate, `{"guild_id":"1","channel_id":"2","self_mute":true,"self_deaf":false,"x":[1]}`, `{"guild_id":"1","channel_id":"2","self_mute":true,"self_deaf":false}`},
		{discord.OpVoiceStateUpdate, `{"guild_id":1,"channel_id":null}`, `{"guild_id":"1","channel_id":null,"self_mute":false,"self_deaf":false}`},
		{discord.OpVoiceStateUpdate, `{"guild_id":"1","channel_id":{}}`, ""},
		{discord.OpVoiceStateUpdate, `{"guild_id":"1","self_mute":"yes"}`, ""},
		{discord.OpVoiceStateUpdate, `{"guild_id":"1"`, ""},
		{discord.OpRequestSoundboardSounds, `{"guild_ids":["1","2"],"junk":null}`, `{"guild_ids":["1","2"]}`},
		{discord.OpRequestSoundboardSounds, `{"guild_ids":"1"}`, ""},
		{discord.OpRequestChannelInfo, `{"guild_id":"1","fields":["status"]}`, `{"guild_id":"1","fields":["status"]}`},
		{discord.OpRequestChannelInfo, `{"guild_id":"1","fields":[1]}`, ""},
		{discord.OpRequestChannelInfo, `{"guild_id":"1"}`, ""},
		{discord.OpRequestChannelInfo, `{"guild_id":"1","fields":[]}`, ""},
		{14, `{"guild_id":"1","typing":true}`, ""},
	} {
		got, ok := reencode(x.op, []byte(x.d))
		if ok != (x.want != "") || string(got) != x.want && ok {
			t.Errorf("%v %s: %s, %t; want %s", x.op, x.d, got, ok, x.want)
		}
	}
}

// What Discord would end the bot's connection for ends the client's.
func TestWhatDiscordRefusesIsNotPassedOn(t *testing.T) {
	onBed(t, bedOptions{guilds: 1}, func(t *testing.T, b *bed) {
		for _, x := range []struct {
			op   discord.Opcode
			d    string
			code discord.CloseCode
		}{
			{14, `{"guild_id":"%d","typing":true}`, discord.CloseUnknownOpcode},
			{discord.OpRequestChannelInfo, `{"guild_id":"%d"}`, discord.CloseDecodeError},
		} {
			c := b.nodes[0].identified()
			c.send(x.op, fmt.Sprintf(x.d, guildID(0)))
			c.wantClose(x.code, "")
		}
		c := b.nodes[0].identified()
		c.send(discord.OpVoiceStateUpdate, fmt.Sprintf(`{"guild_id":"%d","channel_id":null}`, guildID(0)))
		if first := b.spokenNext(0); first.op != discord.OpVoiceStateUpdate {
			t.Errorf("%+v was passed on", first)
		}
	})
}

// Without botnode a library would resume. A worker can't, and would be restarted.
func TestWorkerOutlivesItsRefusedPayloads(t *testing.T) {
	onWorker(t, 1, link.Settings{}, func(t *testing.T, b *bed, c *fakeCopy) {
		c.send(14, `{}`)
		c.send(discord.OpVoiceStateUpdate, `null`)
		c.send(discord.OpVoiceStateUpdate, `{"self_mute":"yes"}`)
		c.send(discord.OpPresenceUpdate, `{"status":1}`)
		c.send(discord.OpRequestGuildMembers, `{}`)
		c.send(discord.OpRequestGuildMembers, fmt.Sprintf(`{"query":%q}`, strings.Repeat("a", 2*maxFrame)))
		for range maxSends {
			c.send(discord.OpRequestSoundboardSounds, `{"guild_ids":[]}`)
		}
		c.send(discord.OpVoiceStateUpdate, fmt.Sprintf(`{"guild_id":"%d","channel_id":null}`, guildID(0)))
		if first := b.spokenNext(0); first.op != discord.OpVoiceStateUpdate {
			t.Errorf("%+v was passed on", first)
		}
		b.say(guildID(0), "later")
		c.gets("run later")
	})
}

func TestWorkersPayloadsWaitForTheShardsRateLimit(t *testing.T) {
	onWorker(t, 1, link.Settings{}, func(t *testing.T, b *bed, c *fakeCopy) {
		b.mu.Lock()
		b.speaksFrom = time.Now().Add(sendWindow)
		b.mu.Unlock()
		c.send(discord.OpRequestSoundboardSounds, fmt.Sprintf(`{"guild_ids":["%d"]}`, guildID(0)))
		for range 2 * maxCommands {
			c.send(discord.OpVoiceStateUpdate, fmt.Sprintf(`{"guild_id":"%d","channel_id":null}`, guildID(0)))
		}
		const step = 5 * time.Second
		for range sendWindow / step {
			<-time.After(step) // on the virtual clock
			b.say(guildID(0), "meanwhile")
			c.gets("run meanwhile")
		}
		if first := b.spokenNext(0); first.op != discord.OpRequestSoundboardSounds {
			t.Errorf("the oldest payload is lost: %+v comes first", first)
		}
	})
}

// A library's activity is shown, whatever its form.
func TestPresencesOfOtherLibraries(t *testing.T) {
	t.Parallel()
	const activity = `{"name":"a","type":0}`
	for in, want := range map[string]string{
		`{"status":null,"game":` + activity + `,"since":0,"afk":false}`: `{"since":0,"activities":[` + activity + `],"status":"online","afk":false}`,
		`{"status":"idle","game":null,"since":0,"afk":false}`:           `{"since":0,"activities":[],"status":"idle","afk":false}`,
		`{"status":"dnd","activities":[` + activity + `]}`:              `{"since":null,"activities":[` + activity + `],"status":"dnd","afk":false}`,

		// serenity
		`{"status":"idle","since":{"secs_since_epoch":1,"nanos_since_epoch":2},"activities":[]}`: `{"since":null,` +
			`"activities":[],"status":"idle","afk":false}`,

		// Discord.Net
		`{"status":"dnd","since":1700000000000,"afk":true,"activities":[null]}`: `{"since":1700000000000,` +
			`"activities":[],"status":"dnd","afk":true}`,

		`{"status":"dnd","since":0.0,"afk":null,"activities":[{"type":0},` + activity + `]}`: `{"since":0,` +
			`"activities":[` + activity + `],"status":"dnd","afk":false}`,
	} {
		got, err := readPresence([]byte(in))
		if err != nil || string(got) != want {
			t.Errorf("%s: %s, %v; want %s", in, got, err, want)
		}
	}
}
