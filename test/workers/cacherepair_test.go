//go:build workers && linux

package workers

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/testkit/richguilds"
)

// withAddons are the libraries whose caches a node can correct while they run.
var withAddons = cachingLibraries[:5]

// richestGuild returns the data of the one guild that has objects of each kind.
func richestGuild(t *testing.T) guildData {
	data := richData(t)
	data.before = data.before[:1]
	data.after = data.after[:1]
	data.moderator = ""
	return data
}

// notInUpdates matches the fields that Python's libraries don't read from a THREAD_UPDATE or CHANNEL_UPDATE.
var notInUpdates = regexp.MustCompile(
	`/_threads/\d+/(last_message_id|message_count|total_message_sent|member_count|me(/.*)?)$|/_channels/\d+/status$`)

// The cluster misses all events of the rich guild, and `shard renew` makes up for them in the running process.
func TestCacheAfterARenewal(t *testing.T) {
	inCachingLibraries(t, withAddons, func(t *testing.T, command []string) {
		data := richestGuild(t)
		guild := textAt(data.before[0], "id")
		x := newCacheRun(t, data, command, discord.IntentsAll)
		x.startWorker()
		x.discord.withholdEvents()
		x.startControl("running")
		x.discord.play(slices.DeleteFunc(data.events, func(e richguilds.Event) bool {
			isOfGuild := textAt(e.Data, "guild_id") == guild
			return !isOfGuild || e.Type == discord.EventInteractionCreate
		}), data.after)
		var renewals sync.WaitGroup
		for shard := range shards {
			renewals.Go(func() {
				if _, err := x.Client("joe").RenewShard(t.Context(), strconv.Itoa(shard)); err != nil {
					t.Error(err)
				}
			})
		}
		renewals.Wait()
		x.startControl("restarted")
		x.eventually("after the renewal", func() error {
			x.dump() // only the first process answers to its pid
			worker := x.dumps["worker"].without(notInUpdates)
			running := x.dumps["running"].without(notInUpdates)
			restarted := x.dumps["restarted"].without(notInUpdates)
			// The forks cache some kinds of objects only at their start, whatever events they get.
			maps.DeleteFunc(restarted, func(path, _ string) bool { return worker[path] == "" && running[path] == "" })
			return x.judge(worker, running, restarted)
		})
	})
}

// With presences, discord.py expects all members of a small guild in its GUILD_CREATE.
func TestCacheWhenTheClusterKeepsFewMembers(t *testing.T) {
	inCachingLibraries(t, withAddons[1:], func(t *testing.T, command []string) {
		data := richestGuild(t)
		x := newCacheRun(t, data, command, discord.IntentsAll)
		x.configure(`, caches: {members: {filter: "user.bot == true"}}`)
		x.startWorker()
		x.startControl("restarted")
		isLarge := regexp.MustCompile(`/_large$`)
		x.eventually("at the start", func() error {
			x.dump()
			control := x.dumps["restarted"].without(isLarge)
			return x.judge(x.dumps["worker"].without(isLarge), control, control)
		})
	})
}
