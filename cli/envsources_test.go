package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/cli/start"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// writeEnvFile writes the folder's .env, and returns the command line that puts it.
func (b *deployBed) writeEnvFile(text string) (put string) {
	file := filepath.Join(b.dir, start.EnvFile)
	b.must(os.WriteFile(file, []byte(text), 0o600))
	return "files put .env --yes --from " + file
}

// runWithoutEnvFile wants a command line to succeed without a word about .env.
func (b *deployBed) runWithoutEnvFile(act func(), line string) {
	b.Helper()
	go act()
	code, out, errOut := runOn(b.T, b.host, "", append(strings.Fields(line), "--http", b.addr)...)
	if code != 0 || strings.Contains(errOut, start.EnvFile) {
		b.Errorf("%s: exit code %d:\n%s%s", line, code, out, errOut)
	}
}

func TestAPutFailsIfAVariableWinsOverTheFile(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		b.run("env set KEY=old SAME=1 BLANK=x OTHER=2 --no-restart", 0)
		put := b.writeEnvFile("KEY=" + envSecret + "\nSAME='1'\nBLANK=\nNEW=3")
		for range 2 {
			b.run(put, 1, "doesn't get KEY from .env", "`botnode env unset KEY`", "`botnode env import /.*/.env`")
		}
		b.run("env list", 0, `KEY .* ci +variable, over \.env +hidden`, `NEW +- +- +\.env +hidden`, `OTHER .* variable +hid`)
		b.run("env unset KEY OTHER --no-restart", 0, "now gets KEY from there", "`botnode files put .env`")
		b.run(put, 0)

		b.run("env set NEW=4 OTHER=5 --no-restart", 0, "another value for NEW. The bot gets the variable's")
		b.runWithInput("NEW=5", "env import --no-restart", 0, "another value for NEW.")
		b.runWithoutEnvFile(func() {}, "env import --no-restart "+filepath.Join(b.dir, start.EnvFile))
		b.run(put, 0)
	})
}

func TestADeploySaysWhichValuesTheBotDoesNotGet(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		deploy := "deploy " + b.dir
		b.run("env set KEY=old OTHER=1 --no-restart", 0)
		b.writeEnvFile("KEY=new\nMORE=2")
		b.during(b.serves(1, 0), deploy, 0, "has KEY from `botnode env`, not from .env; .* `botnode env import /.*/.env`")
		b.during(func() {
			b.await(func(bot *fsm.Bot) bool { return bot.Files.Put.Len() > 0 })
			b.end(1, fsm.CopyGone, "")
			b.serves(2, 0)()
		}, deploy+" --secrets", 0, "doesn't get KEY from .env", "`botnode env unset KEY`")
		b.during(b.serves(3, 2), deploy, 0, "doesn't get KEY from .env")

		b.run("env unset KEY --no-restart", 0)
		b.runWithoutEnvFile(b.serves(4, 3), deploy)
		b.writeEnvFile("KEY=newer")
		b.during(b.serves(5, 4), deploy, 0, "differs from the cluster's.* `botnode files put .env`")
	})
}

func (b *deployBed) hides(text, want string) {
	b.Helper()
	joe := b.lab.Node("joe")
	b.must(joe.Sync(b.ctx))
	if got := joe.HideOutput(text); got != want {
		b.Errorf("the output has %q, want %q", got, want)
	}
}

func TestValuesAreHiddenUnlessTheyArePlain(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		const line = "node_modules/discord.js 1234567890 #5865F2 production"
		const hidden = "node_modules/[hidden].js [hidden] [hidden] production"
		b.run(b.writeEnvFile("DB_NAME=discord\nCOLOR=#5865F2\nNODE_ENV=production"), 0)
		wait.Until(b, "errors lose the values too", func() bool { return b.lab.Node("joe").Hide("discord") == "[hidden]" })
		b.run("env set GUILD_ID=1234567890 --no-restart", 0)
		b.hides(line, hidden)

		b.run("env plain GUILD_ID", 1, "admin right")
		b.as("ops")
		b.run("env plain GUILD_ID DB_NAME TYPO", 0, "plain from now on", "nor the replicated .env have TYPO")
		b.hides(line, "node_modules/discord.js 1234567890 [hidden] production")
		b.run("env list", 0, `DB_NAME .* plain`, `COLOR .* hidden`, `NODE_ENV .* plain`, `TYPO +- +- +- +plain`)
		b.run("env hide GUILD_ID DB_NAME", 0)
		b.hides(line, hidden)

		b.run("env plain", 2, "at least one")
		b.runWithInput("", "env plain KEY="+envSecret, 2, "a variable's name")
		b.run("env hide COLOR", 1, "all others are hidden")
		b.run("env hide TZ", 1, "never hidden")
		b.run("logs --grep 1234567890", 0, "no lines match", "`botnode env plain NAME`")

		b.as("ci")
		b.run(b.writeEnvFile("COLOR=yellow"), 0)
		b.hides(line+" yellow", hidden+" [hidden]") // a process may still have the old values
	})
}
