//go:build linux

package manual

import (
	"context"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/sshlab"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// recipeLimit outlasts a build of the bot with an empty cache, on a loaded machine.
const recipeLimit = 15 * time.Minute

// TestGoRecipe makes a folder of README's main.go and its line with `go work init`, and runs README's `botnode setup`
// there.
func TestGoRecipe(t *testing.T) {
	if testing.Short() {
		t.Skip("long form")
	}
	t.Parallel()
	readme, err := os.ReadFile("../../README.md")
	must(t, err)
	_, section, _ := strings.Cut(string(readme), "\n## Write a bot in Go\n")
	_, code, _ := strings.Cut(section, "```go\n")
	code, _, _ = strings.Cut(code, "```")
	clone, err := filepath.Abs("../..")
	must(t, err)
	recipe := strings.Replace(blocks(section)[0][0], "PATH-OF-THE-CLONE", clone, 1)
	setup := regexp.MustCompile("botnode setup root[^`]*").FindString(section)

	lab := sshlab.New(t, sshlab.Options{Servers: 3, Systemd: true})
	must(t, os.Symlink(testcluster.Self, filepath.Join(lab.Home, "bin", "botnode")))
	listener, err := lab.Laptop.Listen("tcp", netip.AddrPortFrom(lab.Laptop.Addr, 7400).String())
	must(t, err)
	discord := sim.New(sim.Options{Listener: listener, Token: "readmes.bots.token"})
	must(t, discord.Start())
	t.Cleanup(discord.Close)
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "main.go"), []byte(code), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, ".env"), []byte("DISCORD_TOKEN="+discord.Token()+"\n"), 0o600))

	script := recipe + "\n" + setup + " --yes --node-env BOTNODE_DISCORD_API=" + discord.APIURL()
	shell, err := testproc.Start(lab.Laptop.Command(testproc.Options{
		Path: "sh", Args: []string{"-ec", script}, Dir: dir, Env: offlineGo(t), Log: filepath.Join(t.TempDir(), "output"),
	}))
	must(t, err)
	t.Cleanup(shell.Close)
	ctx, cancel := context.WithTimeout(t.Context(), recipeLimit)
	defer cancel()
	if exit, err := shell.Wait(ctx); exit != 0 || err != nil {
		t.Fatalf("%s\nexit code %d, %v:\n%s", script, exit, err, shell.Log())
	}

	asked, err := discord.Interact(sim.Interact{Guild: discord.GuildIDs()[0], Name: "hello"})
	must(t, err)
	ctx, cancel = context.WithTimeout(t.Context(), wait.Patience)
	defer cancel()
	if answer, err := asked.Answer(ctx); err != nil || !strings.HasSuffix(answer.Content, "greeting number 1") {
		t.Errorf("the bot answers %q, %v", answer.Content, err)
	}
}

// offlineGo returns the variables with which Go builds on a laptop that has a home of its own, and no network.
func offlineGo(t *testing.T) []string {
	t.Helper()
	env := []string{"GOPROXY=off"}
	for _, name := range []string{"GOCACHE", "GOMODCACHE"} {
		value, err := exec.CommandContext(t.Context(), "go", "env", name).Output()
		must(t, err)
		env = append(env, name+"="+strings.TrimSpace(string(value)))
	}
	return env
}
