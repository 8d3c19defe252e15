package sim_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/richguilds"
)

// walk calls visit for each object in v, with its path. The path includes the type of an object that has one, since a
// forum has other fields than a category.
func walk(path string, v any, visit func(path string, o m)) {
	switch v := v.(type) {
	case []any:
		for _, item := range v {
			walk(path, item, visit)
		}
	case m:
		if kind, has := v["type"]; has {
			path += fmt.Sprintf("(%v)", kind)
		}
		visit(path, v)
		for name, inner := range v {
			walk(path+"."+name, inner, visit)
		}
	}
}

// sampleFields returns, for each path in the rich guilds and their events, the fields that all objects there have.
func sampleFields(t *testing.T) map[string][]string {
	t.Helper()
	samples := slices.Concat(richguilds.Events(), richguilds.Later())
	for _, guild := range richguilds.Before() {
		samples = append(samples, richguilds.AsSent(guild, all, 250))
	}
	fields := map[string][]string{}
	for _, e := range samples {
		walk(e.Type, parse(t, e.Data), func(path string, o m) {
			common, seen := fields[path]
			if !seen {
				common = slices.Collect(maps.Keys(o))
			}
			fields[path] = slices.DeleteFunc(common, func(name string) bool { return !hasField(o, name) })
		})
	}
	walk("READY", parse(t, richguilds.Ready()), func(path string, o m) { fields[path] = slices.Collect(maps.Keys(o)) })
	return fields
}

func hasField(o m, name string) bool {
	_, has := o[name]
	return has
}

// optionalFields are those that all samples happen to have, but that Discord sends only where they apply.
var optionalFields = []string{
	"GUILD_CREATE.presences.client_status.desktop",
	"MESSAGE_CREATE(0).embeds(rich).content_scan_version",
	// Only in a guild.
	"INTERACTION_CREATE(2).guild", "INTERACTION_CREATE(2).guild_id", "INTERACTION_CREATE(2).guild_locale",
	"INTERACTION_CREATE(2).member", "MESSAGE_CREATE(20).guild_id", "MESSAGE_CREATE(20).member",
	// Only in a voice message.
	"MESSAGE_CREATE(0).attachments.duration_secs", "MESSAGE_CREATE(0).attachments.waveform",
	// Only in the first answer to a command.
	"MESSAGE_CREATE(20).interaction",
}

func TestEventsHaveTheFieldsOfTheSamples(t *testing.T) {
	samples := sampleFields(t)
	afterTour(t, sim.Options{}, func(t *testing.T, x *tour) {
		missing := map[string]bool{}
		for _, e := range x.events {
			walk(e.T, parse(t, e.D), func(path string, o m) {
				for _, name := range samples[path] {
					if field := path + "." + name; !hasField(o, name) && !slices.Contains(optionalFields, field) {
						missing[field] = true
					}
				}
			})
		}
		for _, field := range slices.Sorted(maps.Keys(missing)) {
			t.Errorf("an event lacks %s", field)
		}
	})
}

func TestDefaultGuildHasOneObjectOfEachKind(t *testing.T) {
	onServer(t, sim.Options{}, func(t *testing.T, srv *server) {
		guild := parse(t, login(t, srv, all).event("GUILD_CREATE").D).(m)
		for name, sample := range parse(t, richguilds.Before()[0]).(m) {
			objects := valuesAt(sample)
			if _, isList := sample.([]any); !isList || len(objects) == 0 || name == "features" {
				continue
			}
			own := valuesAt(guild[name])
			if len(own) == 0 {
				t.Errorf("the guild has no %s", name)
			}
			for _, o := range own {
				want(t, "guild_id in "+name, hasField(o.(m), "guild_id"), hasField(objects[0].(m), "guild_id"))
			}
		}
		want(t, "types of channels", fmt.Sprint(valuesAt(guild, "channels", "type")), "[0 0 0 0 2 4 5 15 13]")
	})
}

// The rules are those of events/gateway-events.mdx, "Request Guild Members".
func TestGuildCreateFollowsIntentsAndThreshold(t *testing.T) {
	const presenceIntent = 1 << 8
	for name, c := range map[string]struct {
		size, threshold    int
		intents            int64
		large              bool
		members, presences int
	}{
		"small":             {size: 80, threshold: 250, intents: all, members: 80, presences: 5},
		"large":             {size: 80, threshold: 50, intents: all, large: true, members: 7, presences: 5},
		"without presences": {size: 80, threshold: 250, intents: all &^ presenceIntent, members: 2},
		"huge":              {size: 75_001, threshold: 250, intents: all, large: true, members: 2},
	} {
		t.Run(name, func(t *testing.T) {
			onServer(t, sim.Options{Guilds: 1, Members: c.size}, func(t *testing.T, srv *server) {
				session := srv.greeted()
				d := identify(srv.Token(), c.intents)
				d["large_threshold"] = c.threshold
				session.send(2, d)
				guild := parse(t, session.event("GUILD_CREATE").D).(m)
				want(t, "large", guild["large"], any(c.large))
				want(t, "members", len(valuesAt(guild, "members")), c.members)
				want(t, "presences", len(valuesAt(guild, "presences")), c.presences)
			})
		})
	}
}
