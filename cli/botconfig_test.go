package cli

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/input/userinput"
	"github.com/botnode/botnode/internal/operator/setting"
	"github.com/botnode/botnode/node"
)

// parsed is a value of a file.
func parsed(t *testing.T, yml string) *yaml.Node {
	t.Helper()
	n, err := userinput.Parse([]byte(yml))
	must(t, err)
	return n
}

func TestCachePolicies(t *testing.T) {
	var c fsm.Config
	yml := `
members: {max: 100000, filter: "user.bot == false"}
users: {max_bytes: 2 MiB}
emojis: off
roles: on
stickers: {mode: "off"}
presences: {mode: on}
channels: {filter: type == 0}
messages: {mode: bounded, max_count: 5, max_bytes: 1000}
`
	must(t, decodeCaches(&c, parsed(t, yml)))
	want := map[string]fsm.CachePolicy{
		"members": {Mode: "bounded", MaxCount: 100000, Filter: "user.bot == false"}, "users": {Mode: "bounded", MaxBytes: 2 << 20},
		"emojis": {Mode: "off"}, "roles": {Mode: "on"}, "stickers": {Mode: "off"}, "presences": {Mode: "on"},
		"channels": {Mode: "on", Filter: "type == 0"}, "messages": {Mode: "bounded", MaxCount: 5, MaxBytes: 1000},
	}
	if !reflect.DeepEqual(c.Caches, want) {
		t.Errorf("%+v", c.Caches)
	}
	// What is shown can be read again.
	var shown strings.Builder
	for kind, p := range c.Caches {
		shown.WriteString(kind + ": " + policyLine(p) + "\n")
	}
	again := c
	if err := decodeCaches(&again, parsed(t, shown.String())); err != nil || !maps.Equal(again.Caches, want) {
		t.Errorf("%s: %+v, %v", shown.String(), again.Caches, err)
	}
	for yml, want := range map[string]string{
		`on`: "cache kinds to policies", `member: on`: `did you mean "members"`, `members: {max: x}`: "a number of objects",
		`members: {max: 1, max_count: 2}`: "set only one", `members: {max_bytes: 5 Mbit}`: "64MiB",
		`members: 5`:               "on, off, or a map",
		`members: {mode: bounded}`: "requires max_count", `members: {mode: some}`: `must be "off", "on" or "bounded"`, `members: {filter: 5}`: "a string",
		`members: {mode: off, max: 5}`: `require mode "bounded"`, `members: {mode: [a]}`: `expected "on", "off" or "bounded"`, `members: {fitler: x}`: `did you mean "filter"`,
		`members: {max: -1}`: "must not be negative", `zzzzzzzz: on`: "one of guilds, channels", `members: {max_bytes: 17179869185GiB}`: "too large",
	} {
		if err := decodeCaches(&c, parsed(t, yml)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", yml, err)
		}
	}
}

// TestSettings hands the app: section of the file to the program, which may
// refuse it.
func TestSettings(t *testing.T) {
	got := map[string]map[string]any{}
	program := func(name string) Program {
		return Program{Name: name, Settings: func(app map[string]any) error {
			got[name] = app
			if app["greeting"] == "no" {
				return errors.New("app: greeting: that is rude")
			}
			return nil
		}}
	}
	o := Options{Programs: []Program{program("one"), program("two")}}
	vars := map[string]string{"BOTNODE_TOKEN_ONE": "a", "BOTNODE_TOKEN_TWO": "b"}
	vars["BOTNODE_CONFIG"] = write(t, "app:\n  greeting: hello\n  list: [1, {deep: true}]\nbots:\n  two:\n    app: {greeting: hi, own: 2.5}\n")
	if _, err := configOf(t, o, vars); err != nil {
		t.Fatal(err)
	}
	list := []any{uint64(1), map[string]any{"deep": true}}
	want := map[string]map[string]any{"one": {"greeting": "hello", "list": list}, "two": {"greeting": "hi", "list": list, "own": 2.5}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%#v", got)
	}
	vars["BOTNODE_CONFIG"] = write(t, "app: {greeting: \"no\"}")
	var usage *usageError
	if _, err := configOf(t, o, vars); !errors.As(err, &usage) || !strings.Contains(err.Error(), "rude") {
		t.Errorf("settings that the program refuses: %v", err)
	}
	vars["BOTNODE_CONFIG"] = write(t, "app:\n")
	if _, err := configOf(t, o, vars); err != nil || len(got["one"]) != 0 {
		t.Errorf("no settings: %v, %v", err, got["one"])
	}
}

// TestDefaultIntentsAreWhatHandlersNeed wherever they are asked for by that word, and all that is
// applied is shown.
func TestDefaultIntentsAreWhatHandlersNeed(t *testing.T) {
	const want = discord.IntentsDefault | discord.IntentMessageContent
	hears := Program{Program: node.Program{Interests: []fsm.Interest{{Type: discord.EventMessageCreate, Handlers: []string{"ping"}}}}}
	file := write(t, "bots: {default: {intents: default}}\n")
	for what, tt := range map[string]struct {
		programs []Program
		file     string
		args     []string
		want     discord.Intents
	}{
		"flag": {[]Program{hears}, "", []string{"--intents", "default"}, want}, "file": {[]Program{hears}, file, nil, want},
		"without": {[]Program{hears}, "", []string{"--intents", "default,-message_content"}, discord.IntentsDefault},
		"stock":   {nil, "", []string{"--intents", "default"}, discord.IntentsDefault},
	} {
		c, err := configOf(t, Options{Programs: tt.programs}, map[string]string{"BOTNODE_TOKEN": "a", "BOTNODE_CONFIG": tt.file}, tt.args...)
		if err != nil || discord.Intents(c.node.Bots[0].Seed.Intents) != tt.want {
			t.Errorf("%s: %+v, %v", what, c, err)
		}
	}
	a := newApp(Options{Programs: []Program{hears}})
	c := fsm.DefaultConfig()
	if err := setKeys(botConfig{&c, a.start.needed("default")}, []string{"intents=default"}); err != nil || discord.Intents(c.Intents) != want {
		t.Errorf("config set: %v, %v", discord.Intents(c.Intents), err)
	}
	if shown := fmt.Sprint(configLines(c)); !strings.Contains(shown, "message_content") {
		t.Errorf("config show: %s", shown)
	}
}

// TestTokensOfSeveralBots says whose token is missing, and never takes one
// bot's for another.
func TestTokensOfSeveralBots(t *testing.T) {
	dir := t.TempDir()
	token := filepath.Join(dir, "token")
	must(t, os.WriteFile(token, []byte("from-file\n"), 0o600))
	vars := map[string]string{
		"BOTNODE_TOKEN": "shared", "BOTNODE_TOKEN_MUSIC_BOT_2": "music",
		"BOTNODE_CONFIG": write(t, "bots:\n  music-bot.2: {}\n  mod: {token_file: "+token+"}\n"),
	}
	c, err := configOf(t, Options{}, vars)
	must(t, err)
	tokens := map[string]string{}
	for _, b := range c.node.Bots {
		tokens[b.Name] = b.Token
	}
	if !maps.Equal(tokens, map[string]string{"music-bot.2": "music", "mod": "from-file"}) {
		t.Errorf("%v", tokens)
	}
	if _, err := configOf(t, Options{}, vars, "--token-file", token); err == nil || !strings.Contains(err.Error(), "with 2 bots") {
		t.Errorf("one file for two bots: %v", err)
	}
	delete(vars, "BOTNODE_TOKEN_MUSIC_BOT_2")
	if _, err := configOf(t, Options{}, vars); err == nil || !strings.Contains(err.Error(), "bot music-bot.2: no token: set BOTNODE_TOKEN_MUSIC_BOT_2") {
		t.Errorf("a missing token: %v", err)
	}
}

// TestRowsHaveTheDefaultsInForce compares them with the flags, and with the fields of a new configuration.
func TestRowsHaveTheDefaultsInForce(t *testing.T) {
	for _, line := range configLines(fsm.DefaultConfig()) {
		if row, _ := setting.Find(line.key); row.Default != line.value && row.Key != "intents" {
			t.Errorf("%s is %s by default, but its row says %s", line.key, line.value, row.Default)
		}
	}
	flags := startFlags()
	for _, row := range setting.Rows {
		if row.Scope == setting.OverridesFlag && text(flags, row.Flag()) != row.Default {
			t.Errorf("--%s is %s by default, but its row says %s", row.Flag(), text(flags, row.Flag()), row.Default)
		}
	}
}

func TestWordsThatSwitchANotice(t *testing.T) {
	for value, want := range map[string]string{
		"off": "off", "OFF": "off", "no": "off", "false": "off", "none": "off", "off ": "off",
		"default": "", "Default": "", "on": "", "true": "",
		"Off we go": "Off we go",
	} {
		c := &fsm.Config{InterruptedNotice: "old"}
		must(t, setKeys(botConfig{Config: c}, []string{"interrupted_notice=" + value}))
		if c.InterruptedNotice != want {
			t.Errorf("%q is stored as %q, want %q", value, c.InterruptedNotice, want)
		}
	}
}

func TestSetupWarnsOfAVariableThatASettingOverrides(t *testing.T) {
	t.Chdir(t.TempDir()) // without a project or hosts, setup ends before it reaches any machine
	var stderr output
	Run(t.Context(), Options{Stderr: &stderr, LookupEnv: env(nil), Args: []string{
		"setup", "--dry-run", "--node-env", "BOTNODE_WORKER_RERUNS=crash", "--node-env", "BOTNODE_LOGS_KEEP=30d",
	}})
	if said := stderr.String(); !strings.Contains(said, "the setting worker_reruns") || strings.Contains(said, "LOGS_KEEP") {
		t.Error(said)
	}
}

func TestSettingANodesKeyNamesItsFlag(t *testing.T) {
	err := setKeys(botConfig{Config: &fsm.Config{}}, []string{"logs_keep=1d"})
	if err == nil || !strings.Contains(err.Error(), "--node-env BOTNODE_LOGS_KEEP=") ||
		!strings.Contains(err.Error(), "restart the nodes with --logs-keep") {
		t.Errorf("got %v", err)
	}
}

func TestAPolicyNeedsNoBlanks(t *testing.T) {
	var c fsm.Config
	must(t, setCache(&c, "members", "{mode:bounded,max:10000}"))
	if got := c.Caches["members"]; got.Mode != "bounded" || got.MaxCount != 10000 {
		t.Errorf("%+v", got)
	}
	if got, want := withBlanksAfterKeys(`{filter:"a,b:c"}`), `{filter: "a,b:c"}`; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
