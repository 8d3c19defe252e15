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

	"github.com/botnode/botnode/cli/config"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/start"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node"
)

// TestSettings hands the app: section of the file to the program, which may
// refuse it.
func TestSettings(t *testing.T) {
	got := map[string]map[string]any{}
	program := func(name string) start.Program {
		return start.Program{Name: name, Settings: func(app map[string]any) error {
			got[name] = app
			if app["greeting"] == "no" {
				return errors.New("app: greeting: that is rude")
			}
			return nil
		}}
	}
	o := Options{Programs: []start.Program{program("one"), program("two")}}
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
	var usage *terminal.UsageError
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
	hears := start.Program{Program: node.Program{Interests: []fsm.Interest{{Type: discord.EventMessageCreate, Handlers: []string{"ping"}}}}}
	file := write(t, "bots: {default: {intents: default}}\n")
	for what, tt := range map[string]struct {
		programs []start.Program
		file     string
		args     []string
		want     discord.Intents
	}{
		"flag": {[]start.Program{hears}, "", []string{"--intents", "default"}, want}, "file": {[]start.Program{hears}, file, nil, want},
		"without": {[]start.Program{hears}, "", []string{"--intents", "default,-message_content"}, discord.IntentsDefault},
		"stock":   {nil, "", []string{"--intents", "default"}, discord.IntentsDefault},
	} {
		c, err := configOf(t, Options{Programs: tt.programs}, map[string]string{"BOTNODE_TOKEN": "a", "BOTNODE_CONFIG": tt.file}, tt.args...)
		if err != nil || discord.Intents(c.Node.Bots[0].Seed.Intents) != tt.want {
			t.Errorf("%s: %+v, %v", what, c, err)
		}
	}
	a := newApp(Options{Programs: []start.Program{hears}})
	c := fsm.DefaultConfig()
	if err := config.SetKeys(input.BotConfig{Config: &c, Needed: a.start.Needed("default")}, []string{"intents=default"}); err != nil || discord.Intents(c.Intents) != want {
		t.Errorf("config set: %v, %v", discord.Intents(c.Intents), err)
	}
	if shown := fmt.Sprint(config.Lines(c)); !strings.Contains(shown, "message_content") {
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
	for _, b := range c.Node.Bots {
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
