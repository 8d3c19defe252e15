package cli

import (
	"fmt"
	"testing"

	"github.com/botnode/botnode/discord/sim"
)

func TestWhyCommand(t *testing.T) {
	onWorkerBed(t, 0, func(b *workerBed) {
		guild := b.lab.Discord().GuildIDs()[0]
		channel, err := b.lab.Discord().CreateChannel(guild, "help")
		b.must(err)
		said, err := b.lab.Discord().Say(sim.Say{Guild: guild, Channel: channel, Content: "hello"})
		b.must(err)
		b.must(b.lab.WaitSettled(b.ctx))

		link := fmt.Sprintf("https://discord.com/channels/%s/%s/%s", guild, channel, said.ID)
		b.run("why "+link, 0, `MESSAGE_CREATE by \S+ in #help of `, "arrived on shard 0", "=> ")
		b.run("why --since 1h --json --channel "+channel.String(), 0, `"message_id": "`+said.ID.String(), `: "help"`)
		b.run("why "+said.ID.String(), 0, "in #help")
		b.run("why --guild 1586140739522265089", 0, "no such event is on record")
		b.run("why alice", 2, `invalid ref "alice"`, "an error id like")
		b.run("why --user alice", 2, "invalid ID")
		b.run("why --since -1h", 2, "not a positive duration")
		b.run("why 1 2", 2, "takes at most one message link")
	})
}

func TestWhyFindsACommandByAPartOfItsPath(t *testing.T) {
	onWorkerBed(t, 0, func(b *workerBed) {
		_, err := b.lab.Discord().Interact(sim.Interact{
			Name: "util", Options: []map[string]any{{"type": 1, "name": "remindme"}},
		})
		b.must(err)
		b.must(b.lab.WaitSettled(b.ctx))
		for _, name := range []string{"util/remindme", "remindme", "/remindme", "util"} {
			b.run("why --command "+name, 0, "util.remindme")
		}
		b.run("why --command remind", 0, "no such event is on record")
	})
}
