//go:build unix

package worker

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/trust"
	"github.com/botnode/botnode/worker/link"
)

func TestEnvironment(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "add ons")
	b := newBed(t, "", func(o *Options, _ *fakeNode) {
		o.Command, o.AddonDir = []string{"env"}, dir
		o.Environment = Environment{
			Token: "token-of-a-file", Secrets: []string{"token-of-an-admin", ""}, Withheld: []string{"AWS_PROFILE"},
			Simulated: true,
			Variables: []string{
				"DATABASE_URL=postgres://db", "NODE_OPTIONS=--enable-source-maps", "PYTHONPATH=/lib",
				"DISCORD_TOKEN=token-of-discord", "TOKEN=token-of-discord", "AUTH=Bot token-of-a-file",
				"CONFIG={token: token-of-a-file}", "OTHER=token-of-an-admin", "AWS_PROFILE=backups",
				"BOTNODE_TOKEN_X=another", "BOTNODE_ADMIN_TOKEN_FILE=/etc/x", "BOTNODE_WORKER_URL=http://old",
				"NOTIFY_SOCKET=/run/notify", "CREDENTIALS_DIRECTORY=/run/credentials",
			},
		}
	})
	b.started().expect(link.OpEnded)
	got := make(map[string]string)
	for len(b.lines) > 0 {
		name, value, _ := strings.Cut(b.line(), "=")
		got[name] = value
	}
	delete(got, markVariable) // random
	delete(got, "PWD")
	const key = "[hidden]" // only the copy's key is
	want := map[string]string{
		"DATABASE_URL": "postgres://db", "PYTHONUNBUFFERED": "1", "PYTHONPATH": dir + "/addon/discordpy:/lib",
		"NODE_OPTIONS":  `--require "` + dir + `/addon/discordjs/addon.cjs" --enable-source-maps`,
		"BUN_OPTIONS":   `"--preload=` + dir + `/addon/discordjs/addon.cjs"`,
		"DISCORD_TOKEN": key, "TOKEN": key, "AUTH": "Bot " + key,
		link.EnvKey: key, link.EnvURL: "http://" + b.node.addr, envSimulated: "1",
	}
	if !maps.Equal(got, want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}

func TestKeyReplacesAnyTokenOfItsBot(t *testing.T) {
	key, _ := trust.NewClientKey(1234567890123456789)
	rest := ".abcdef." + strings.Repeat("x", 30)
	own, other := "MTIzNDU2Nzg5MDEyMzQ1Njc4OQ"+rest, "MjIzNDU2Nzg5MDEyMzQ1Njc4OQ"+rest
	e := Environment{Variables: []string{"A=" + own, "B=Bot " + own, "C=" + other}}
	if got := strings.Join(e.inherited(key), ","); got != "A="+key+",B=Bot "+key+",C="+other {
		t.Error(got)
	}
}

// The folder has an awkward name, and is deleted before the copy starts.
func TestRuntimesLoadTheirAddons(t *testing.T) {
	for runtime, args := range map[string][]string{
		"node":    {"-p", `Object.keys(require.cache).some(file => file.endsWith("addon.cjs"))`},
		"bun":     {"-p", `Object.keys(require.cache).some(file => file.endsWith("addon.cjs"))`},
		"python3": {"-c", `import sys; print(str("botnode_addon" in sys.modules).lower())`},
	} {
		t.Run(runtime, func(t *testing.T) {
			if _, err := exec.LookPath(runtime); err != nil {
				t.Skipf("the add-on for %s needs that program in PATH: %v", runtime, err)
			}
			dir := filepath.Join(t.TempDir(), `my "bot's" \data`)
			b := newBed(t, "", func(o *Options, _ *fakeNode) {
				o.Command, o.AddonDir = append([]string{runtime}, args...), dir
			})
			if err := os.RemoveAll(dir); err != nil {
				t.Fatal(err)
			}
			l := b.started()
			if got := b.line(); got != "true" {
				t.Errorf("%s; then %+v", got, l.expect(link.OpEnded))
			}
			if info, err := os.Stat(dir); err != nil || info.Mode().Perm() != 0o700 {
				t.Errorf("%v, %v", info, err)
			}
			err := b.Close()
			if _, missing := os.Stat(dir); err != nil || !errors.Is(missing, fs.ErrNotExist) {
				t.Errorf("after Close: %v, %v", err, missing)
			}
		})
	}
}

func TestAddonsAreWrittenThroughNoLink(t *testing.T) {
	a, err := newAddons(filepath.Join(t.TempDir(), "addons"))
	if err == nil {
		err = errors.Join(a.remove(), os.Symlink(t.TempDir(), a.dir))
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := a.write(); err == nil || !strings.Contains(err.Error(), "not a directory owned by the current user") {
		t.Error(err)
	}
}
