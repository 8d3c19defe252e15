package cli

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.uber.org/zap/zapcore"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/start"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/node"
)

// env is an environment of nothing but this.
func env(vars map[string]string) func(string) (string, bool) {
	return func(name string) (string, bool) {
		v, ok := vars[name]
		return v, ok
	}
}

// configOf resolves the arguments of start.
func configOf(t *testing.T, o Options, vars map[string]string, args ...string) (*start.Config, error) {
	t.Helper()
	o.LookupEnv = env(vars)
	a := newApp(o)
	cmd, _, err := a.root.Find([]string{"start"})
	must(t, err)
	must(t, cmd.ParseFlags(args))
	return a.start.Config(cmd.Flags())
}

func write(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "botnode.yaml")
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func TestPrecedence(t *testing.T) {
	path := write(t, "id: file\nhttp_addr: 127.0.0.1:1\njoin: [a:1, b:2]\nlog_level: warn\nbots:\n  default:\n    shards: 3\n    intents: guilds\n    max_attempts: 9\n")
	vars := map[string]string{"BOTNODE_TOKEN": "t", "BOTNODE_CONFIG": path, "BOTNODE_HTTP_ADDR": "127.0.0.1:2", "BOTNODE_ID": "env", "BOTNODE_SHARDS": "5", "BOTNODE_INTENTS": ""}
	c, err := configOf(t, Options{}, vars, "--id", "flag")
	must(t, err)
	if c.Node.ID != "flag" || c.HTTPAddr != "127.0.0.1:2" || c.LogLevel != zapcore.WarnLevel || !slices.Equal(c.Node.Join, []string{"a:1", "b:2"}) {
		t.Errorf("flag, environment, file: %q %q %v %q", c.Node.ID, c.HTTPAddr, c.LogLevel, c.Node.Join)
	}
	seed := c.Node.Bots[0].Seed
	if seed.Shards != "5" || seed.Intents != uint64(discord.IntentGuilds) || seed.MaxAttempts != 9 || seed.API != "https://discord.com/api/v10" {
		t.Errorf("seeds: %+v", seed)
	}
	if c.Node.ClusterAddr != "127.0.0.1:7101" {
		t.Errorf("a default: %q", c.Node.ClusterAddr)
	}
}

func TestDefaults(t *testing.T) {
	c, err := configOf(t, Options{}, map[string]string{"DISCORD_TOKEN": "Bot abc\n", "STATE_DIRECTORY": "/var/lib/botnode:/var/lib/other"})
	must(t, err)
	host, _ := os.Hostname()
	short, _, _ := strings.Cut(host, ".")
	if c.Node.ID != short || c.Node.DataDir != "/var/lib/botnode" || c.Node.Bots[0].Token != "abc" || c.Node.Bots[0].Name != input.DefaultBot {
		t.Errorf("%q %q %q", c.Node.ID, c.Node.DataDir, c.Node.Bots[0].Name)
	}
	if c.Node.Bots[0].Seed.Intents != uint64(discord.IntentsDefault) {
		t.Errorf("intents %d", c.Node.Bots[0].Seed.Intents)
	}
}

func TestTokenSources(t *testing.T) {
	file := write(t, " from-file \n")
	both := map[string]string{"BOTNODE_TOKEN": "own", "DISCORD_TOKEN": "common"}
	for _, tt := range []struct {
		vars map[string]string
		args []string
		want string
	}{
		{both, nil, "own"},
		{map[string]string{"DISCORD_TOKEN": "common"}, nil, "common"},
		{both, []string{"--token-file", file}, "from-file"},
		{map[string]string{"BOTNODE_TOKEN_FILE": file, "BOTNODE_TOKEN": "own"}, nil, "from-file"},
	} {
		c, err := configOf(t, Options{}, tt.vars, tt.args...)
		if err != nil || c.Node.Bots[0].Token != tt.want {
			t.Errorf("%v %v: %v", tt.vars, tt.args, err)
		}
	}
}

func TestRegisterHandlers(t *testing.T) {
	token := map[string]string{"DISCORD_TOKEN": "t"}
	attached := 0
	o := Options{Programs: []start.Program{{Program: node.Program{Intents: discord.IntentGuildMessages, Attach: func(*node.Node) { attached++ }}}}}
	c, err := configOf(t, o, token)
	if err != nil || c.Node.Bots[0].Attach == nil || c.Node.Bots[0].Seed.Intents != uint64(discord.IntentGuildMessages) {
		t.Fatalf("a program's own intents: %+v, %v", c, err)
	}
	c, err = configOf(t, o, token, "--intents", "guilds")
	if err != nil || c.Node.Bots[0].Seed.Intents != uint64(discord.IntentGuilds) {
		t.Errorf("a flag goes before them: %v", err)
	}
	o.Programs = append(o.Programs, start.Program{Name: "second"})
	if _, err = configOf(t, o, token); err == nil {
		t.Error("two bots share one token")
	}
	two := map[string]string{"BOTNODE_TOKEN_DEFAULT": "a", "BOTNODE_TOKEN_SECOND": "b"}
	if c, err = configOf(t, o, two); err != nil || c.Node.Bots[1].Token != "b" {
		t.Errorf("a token each: %v", err)
	}
	if _, err = configOf(t, o, two, "--shards", "3"); err == nil || !strings.Contains(err.Error(), "bots:") {
		t.Errorf("one seed for two bots: %v", err)
	}
	two["BOTNODE_CONFIG"] = write(t, "bots: {secnod: {shards: 1}}")
	if _, err = configOf(t, o, two); err == nil || !strings.Contains(err.Error(), `did you mean "second"`) {
		t.Errorf("a section of no bot: %v", err)
	}
	named := ""
	o.Programs = []start.Program{{Named: func(name string) { named = name }}}
	two["BOTNODE_CONFIG"] = write(t, "bots: {second: {shards: 1}, default: {}}")
	if _, err = configOf(t, o, two); err == nil || !strings.Contains(err.Error(), `unknown key "second"`) {
		t.Errorf("one program for two bots: %v", err)
	}
	two["BOTNODE_CONFIG"] = write(t, "bots: {second: {shards: 1}}")
	if c, err = configOf(t, o, map[string]string{"BOTNODE_TOKEN": "t", "BOTNODE_CONFIG": two["BOTNODE_CONFIG"]}); err != nil ||
		c.Node.Bots[0].Name != "second" || named != "second" || c.Node.Bots[0].Seed.Shards != "1" {
		t.Errorf("a program that the file names: %q, %v", named, err)
	}
}

// TestPortInUse: a node that can't have one of its addresses doesn't start, and leaves nothing open.
func TestPortInUse(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer func() { _ = ln.Close() }()
	for flag, says := range map[string]string{
		"--http-addr": "--http-addr", "--cluster-addr": "--cluster-addr", "--proxy-addr": "choose another --proxy-addr",
	} {
		p := launch(t, withToken, "start", "--data-dir", t.TempDir(), "--cluster-addr", "127.0.0.1:0",
			"--http-addr", "127.0.0.1:0", "--proxy-addr", "127.0.0.1:0", flag, ln.Addr().String())
		p.exits(errs.ExitFailed, says)
	}
}
