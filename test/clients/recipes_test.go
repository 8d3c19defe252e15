//go:build clients

package clients

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// recipe is a program that documentation shows, under a heading.
type recipe struct {
	doc, heading string
	// library is the folder whose module or lock file the program uses.
	library string
}

var recipes = []recipe{
	{"docs/proxy.md", "discord.js", "discordjs"},
	{"docs/proxy.md", "discordgo", "discordgo"},
	{"docs/proxy.md", "disgo", "disgo"},
	{"docs/proxy.md", "oceanic.js", "oceanicjs"},
	{"docs/proxy.md", "discord.py", "discordpy"},
}

// fence matches a block of code with its language.
var fence = regexp.MustCompile("(?s)```(js|go|python)\n(.*?)```")

// code is the first block of code under a heading, and its language.
func code(t *testing.T, doc, heading string) (lang, text string) {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(root, doc))
	must(t, err)
	_, under, found := strings.Cut(string(b), "# "+heading+"\n")
	m := fence.FindStringSubmatch(under)
	if !found || m == nil {
		t.Fatalf("%s has no code under %q", doc, heading)
	}
	return m[1], m[2]
}

// cook makes a program of code in the folder of a library, and returns how it is run.
func cook(t *testing.T, library, lang, text string) (path string, args []string) {
	t.Helper()
	dir := t.TempDir()
	write := func(name string) string {
		file := filepath.Join(dir, name)
		must(t, os.WriteFile(file, []byte(text), 0o600))
		return file
	}
	switch lang {
	case "js":
		must(t, os.Symlink(modules(t, library), filepath.Join(dir, "node_modules")))
		return "node", []string{write("bot.mjs")}
	case "python":
		return testproc.DiscordPy(t), []string{"-B", write("bot.py")}
	}
	write("main.go")
	for _, name := range []string{"go.mod", "go.sum"} {
		b, err := os.ReadFile(filepath.Join(library, name))
		must(t, err)
		must(t, os.WriteFile(filepath.Join(dir, name), b, 0o600))
	}
	return build(t, dir, library), nil
}

// serve runs the code of a heading until the test's end.
func (c *cluster) serve(t *testing.T, doc, heading, library string) *testproc.Proc {
	t.Helper()
	lang, text := code(t, doc, heading)
	path, args := cook(t, library, lang, text)
	p, err := testproc.Start(testproc.Options{
		Path: path, Args: args, Env: []string{"PROXY=http://" + c.public.addr(), "KEY=" + c.key},
		Log: filepath.Join(t.TempDir(), "log"),
	})
	must(t, err)
	t.Cleanup(p.Close)
	return p
}

// TestRecipes runs the code of the documentation as it stands there.
func TestRecipes(t *testing.T) {
	t.Parallel() // most of its time is a program's start
	c := trio(t, true)
	for _, r := range recipes {
		t.Run(r.heading, func(t *testing.T) {
			p := c.serve(t, r.doc, r.heading, r.library)
			c.pong(t, p)
		})
	}
	t.Run("Voice", func(t *testing.T) {
		p := c.serve(t, "docs/proxy.md", "Voice", "discordjs")
		wait.Until(t, "both events of voice", func() bool {
			return p.Logged("VOICE_STATE_UPDATE") && p.Logged("VOICE_SERVER_UPDATE")
		})
	})
}

// pong says "!ping" until somebody answers: when the bot is ready it alone knows.
func (c *cluster) pong(t *testing.T, p *testproc.Proc) {
	t.Helper()
	var answer sim.Posted
	wait.For(t, "an answer", func() error {
		said, err := c.Sim.Say(sim.Say{Content: "!ping"})
		must(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		answer, err = said.Answer(ctx)
		return wait.That(err == nil, "%s", p.Log())
	})
	if answer.Content != "pong" || answer.Nonce == "" {
		t.Errorf("it answers %+v", answer)
	}
}
