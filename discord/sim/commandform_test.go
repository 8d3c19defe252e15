package sim_test

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord/sim"
)

// named is a command of a name, with options and whatever else.
func named(name string, more m, options ...m) m {
	c := m{"name": name, "description": "d"}
	if len(options) > 0 {
		c["options"] = options
	}
	maps.Copy(c, more)
	return c
}

func many(n int, f func(i int) m) []m {
	out := make([]m, n)
	for i := range out {
		out[i] = f(i)
	}
	return out
}

// TestCommandsAreAsDiscordTakesThem makes commands that are right, and some that Discord
// refuses, by themselves and among others.
func TestCommandsAreAsDiscordTakesThem(t *testing.T) {
	onServer(t, free(sim.Options{Guilds: 1}), func(t *testing.T, srv *server) {
		path := "/applications/" + sim.BotID.String() + "/commands"
		needed, free := named("a", m{"type": 3, "required": true}), named("b", m{"type": 3})
		choice := func(i int) m { return m{"name": fmt.Sprint(i), "value": i} }
		long := strings.Repeat("ü", 100)
		for what, x := range map[string]struct {
			command m
			say     string // the path of the problem and its code; "" for none
		}{
			"plain":         {named("ping", nil), ""},
			"other scripts": {named("ठीक-ไทย_漢字ʼ1", nil), ""},
			"32 letters":    {named(strings.Repeat("é", 32), m{"description": long}), ""},
			"33 letters": {named(strings.Repeat("e", 33), nil),
				`{"name":{"_errors":[{"code":"APPLICATION_COMMAND_INVALID_NAME"`},
			"capitals": {named("Ping", nil),
				`{"name":{"_errors":[{"code":"APPLICATION_COMMAND_INVALID_NAME"`},
			"a blank": {named("a b", nil),
				`{"name":{"_errors":[{"code":"APPLICATION_COMMAND_INVALID_NAME"`},
			"no name":        {m{"description": "d"}, `{"name":{"_errors":[{"code":"BASE_TYPE_REQUIRED"`},
			"no description": {m{"name": "x"}, `{"description":{"_errors":[{"code":"BASE_TYPE_BAD_LENGTH"`},
			"a long description": {named("x", m{"description": long + "x"}),
				`{"description":{"_errors":[{"code":"BASE_TYPE_BAD_LENGTH"`},
			"a message's":             {m{"name": "Report This", "type": 3}, ""},
			"a message's with a text": {m{"name": "Report", "type": 3, "description": "d"}, `{"description":{`},
			"options":                 {named("x", nil, needed, free), ""},
			"options in a wrong order": {named("x", nil, free, needed),
				`{"options":{"1":{"_errors":[{"code":"APPLICATION_COMMAND_OPTIONS_REQUIRED_INVALID"`},
			"an option twice": {named("x", nil, free, free),
				`{"options":{"1":{"name":{"_errors":[{"code":"APPLICATION_COMMAND_OPTIONS_NAME_ALREADY_EXISTS"`},
			"25 options": {named("x", nil,
				many(25, func(i int) m { return named(fmt.Sprint(i), m{"type": 3}) })...), ""},
			"26 options": {named("x", nil, many(26, func(i int) m {
				return named(fmt.Sprint(i),
					m{"type": 3})
			})...), `{"options":{"_errors":[{"code":"BASE_TYPE_MAX_LENGTH"`},
			"25 choices": {named("x", nil, named("o", m{"type": 4, "choices": many(25, choice)})), ""},
			"26 choices": {named("x", nil, named("o", m{"type": 4, "choices": many(26, choice)})),
				`{"options":{"0":{"choices":{"_errors":[{"code":"BASE_TYPE_MAX_LENGTH"`},
			"an option of a subcommand": {named("x", nil, named("s", m{"type": 1}, named("NO", m{"type": 3}))),
				`{"options":{"0":{"options":{"0":{"name":{"_errors":`},
			"8,000 characters in all": {named("x", nil, many(25, func(i int) m {
				return named(fmt.Sprint(i), m{"type": 3, "description": long,
					"choices": []m{{"name": long, "value": long}, {"name": long, "value": "1"}}})
			})...), `{"_errors":[{"code":"APPLICATION_COMMAND_TOO_LARGE"`},
		} {
			if a := call(t, srv, "POST", path, x.command); (a.status < 300) != (x.say == "") || x.say != "" &&
				(code(a) != 50035 || !strings.Contains(string(a.raw), `"errors":`+x.say)) {
				t.Errorf("%s: %d %.300s", what, a.status, a.raw)
			}
			if a := call(t, srv, "PUT", path, []m{named("first", nil), x.command}); (a.status < 300) != (x.say == "") ||
				x.say != "" && !strings.Contains(string(a.raw), `"errors":{"1":`+x.say) {
				t.Errorf("%s, among others: %d %.300s", what, a.status, a.raw)
			}
		}
	})
}

// TestCommandsAreCounted: a scope has so many commands, and so many new ones a day.
func TestCommandsAreCounted(t *testing.T) {
	onServer(t, free(sim.Options{Guilds: 2}), func(t *testing.T, srv *server) {
		app := "/applications/" + sim.BotID.String()
		called := func(name string,
			n int) []m {
			return many(n, func(i int) m { return named(fmt.Sprint(name, i), nil) })
		}
		second := app + "/guilds/" + srv.GuildIDs()[1].String() + "/commands"
		menus := func(n,
			kind int) []m {
			return many(n, func(i int) m { return m{"name": fmt.Sprint(i), "type": kind} })
		}
		for _, x := range []struct {
			what, method, path string
			body               any
			status, code       int
		}{
			{"10,000 at once", "PUT", app + "/commands", called("x", 10_000), 400, 50035},
			{"101", "PUT", app + "/commands", called("x", 101), 400, 30032},
			{"100", "PUT", app + "/commands", called("x", 100), 200, 0},
			{"one more", "POST", app + "/commands", named("y", nil), 400, 30032},
			{"one of them again", "POST", app + "/commands", named("x1", nil), 200, 0},
			{"one of users", "POST", app + "/commands", m{"name": "Who", "type": 2}, 201, 0},
			{"twice the same", "PUT", app + "/commands", []m{named("a", nil), named("a", nil)}, 400, 50035},
			{"16 of messages", "PUT", app + "/commands", menus(16, 3), 400, 30032},
			{"16 of users", "PUT", app + "/commands", menus(16, 2), 400, 30032},
			{"15 of each", "PUT", second, append(menus(15, 2), menus(15, 3)...), 200, 0},
			{"100 others on a day", "PUT", app + "/commands", called("z", 100), 400, 30034},
			{"the same ones", "PUT", app + "/commands", called("x", 100), 200, 0},
			{"in a guild", "PUT", app + "/guilds/" + srv.GuildIDs()[0].String() + "/commands", called("x", 100), 200,
				0},
		} {
			if a := call(t, srv, x.method, x.path, x.body); a.status != x.status || code(a) != x.code {
				t.Errorf("%s: %d %.200s", x.what, a.status, a.raw)
			}
		}
	})
}

// TestCommandsAreRunAsTheyAreDefined: nobody can run a registered command with options
// that it doesn't have, or without those that it needs.
func TestCommandsAreRunAsTheyAreDefined(t *testing.T) {
	onServer(t, free(sim.Options{Guilds: 1}), func(t *testing.T, srv *server) {
		commands := []m{
			named("say", nil, named("text", m{"type": 3, "required": true}), named("times", m{"type": 4})),
			named("roll", nil, named("sides", m{"type": 4, "min_value": 2, "max_value": 100}),
				named("odds", m{"type": 10, "max_value": 0.5}), named("name", m{"type": 3, "min_length": 2})),
			named("config", nil, named("set", m{"type": 1}, named("key", m{"type": 3, "required": true})),
				named("show", m{"type": 1})),
		}
		if a := call(t, srv, "PUT", "/applications/"+sim.BotID.String()+"/commands", commands); a.status != 200 {
			t.Fatalf("%s", a.raw)
		}
		value := func(name string, value any) map[string]any { return map[string]any{"name": name, "value": value} }
		opt := func(name string, inner ...any) map[string]any { return map[string]any{"name": name, "options": inner} }
		for _, x := range []struct {
			name    string
			options []map[string]any
			say     string
		}{
			{"say", []map[string]any{opt("text")}, ""}, {"say", []map[string]any{opt("times"), opt("text")}, ""},
			{"say", nil, `/say requires option "text"`}, {"say", []map[string]any{opt("text"), opt("tims")},
				`/say has no option "tims"`},
			{"config", []map[string]any{opt("show")}, ""}, {"config", []map[string]any{opt("set", opt("key"))}, ""},
			{"config", []map[string]any{opt("set")}, `/config set requires option "key"`}, {"config", nil,
				"requires a subcommand"},
			{"say", []map[string]any{value("text", "x"), value("times", 5)}, ""}, {"say",
				[]map[string]any{value("text", 5)}, `"text" of /say must be a string, got 5`},
			{"say", []map[string]any{value("text", "x"), value("times", 5.5)},
				`"times" of /say must be a whole number, got 5.5`},
			{"roll", []map[string]any{value("sides", 2), value("odds", 0.5), value("name", "äö")}, ""},
			{"roll", []map[string]any{value("sides", 1)},
				`"sides" of /roll must be a whole number from 2 to 100, got 1`},
			{"roll", []map[string]any{value("sides", 101)}, "got 101"}, {"roll", []map[string]any{value("odds", 0.6)},
				"must be a number of at most 0.5, got 0.6"},
			{"roll", []map[string]any{value("name", "ä")}, "must be a string with a length of at least 2"},
			{"not-registered", []map[string]any{opt("x")}, ""},
		} {
			_, err := srv.Interact(sim.Interact{Name: x.name, Options: x.options})
			if x.say == "" && err != nil || x.say != "" &&
				(!errors.Is(err, sim.ErrOptions) || !strings.Contains(err.Error(), x.say)) {
				t.Errorf("/%s %v: %v", x.name, x.options, err)
			}
		}
	})
}
