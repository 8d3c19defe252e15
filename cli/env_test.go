package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/wait"
)

const envSecret = "sk-one-two-three"

func (b *deployBed) wantEnv(want ...string) {
	b.Helper()
	var got []string
	b.await(func(bot *fsm.Bot) bool {
		got = bot.Env.Pairs()
		return true
	})
	if !slices.Equal(got, want) {
		b.Errorf("the variables are %q, want %q", got, want)
	}
}

// runWithInput wants a command line to end with an exit code and to print a text, but not the secret.
func (b *deployBed) runWithInput(input, line string, wantCode int, want string) {
	b.Helper()
	code, out, errOut := runOn(b.T, b.host, input, append(strings.Fields(line), "--http", b.addr)...)
	if out += errOut; code != wantCode || !strings.Contains(out, want) || strings.Contains(out, envSecret) {
		b.Errorf("%s: exit code %d, want %d and %q:\n%s", line, code, wantCode, want, out)
	}
}

func TestEnvIsSetListedAndRemoved(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		b.run("env list", 0, "no variables")
		b.during(b.serves(1, 0), "deploy "+b.dir, 0)
		b.runWithInput("\ufeff"+envSecret+"\r\n", "env set KEY TZ=UTC --no-restart", 0, "at its next start")
		b.wantEnv("KEY="+envSecret, "TZ=UTC")
		b.runWithInput("", "env list", 0, "KEY")
		b.runWithInput("", "env list --json", 0, `"by": "ci"`)

		b.offer(2)
		b.during(func() { b.ready(2) }, "env set KEY=another-value EMPTY=", 0, "process is active on joe")
		b.end(1, fsm.CopyGone, "")
		b.wantEnv("EMPTY=", "KEY=another-value", "TZ=UTC")
		wait.Until(b, "the old and the new value are hidden", func() bool {
			return b.lab.Node("joe").Hide(envSecret+" another-value") == "[hidden] [hidden]"
		})

		b.offer(3)
		b.during(func() {
			b.awaitStart(3)
			b.end(3, fsm.CopyGone, "KEY is missing")
		}, "env unset KEY EMPTY", 1, "KEY is missing", "the change stays")
		b.wantEnv("TZ=UTC")
	})
}

func TestEnvImport(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		file := filepath.Join(b.dir, ".env")
		text := "\xff\xfe" // as PowerShell saves it
		for _, c := range "DISCORD_TOKEN=x\r\nA=\"one\r\ntwo\"\r\nB=2 # note\r\n" {
			text += string(c) + "\x00"
		}
		b.must(os.WriteFile(file, []byte(text), 0o600))
		b.run("env import "+file, 0, "set: A, B", "at its next start", "DISCORD_TOKEN is left out")
		b.runWithInput("B=3", "env import --no-restart", 0, "set: B")
		b.wantEnv("A=one\ntwo", "B=3")
		b.runWithInput("B=a$$b", "env import --no-restart", 0, "B keeps its $$")
		b.wantEnv("A=one\ntwo", "B=a$$b")
	})
}

func TestEnvRefusesBadInput(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		var many strings.Builder
		for i := range fsm.MaxEnvVariables + 1 {
			fmt.Fprintf(&many, "V%d=1\n", i)
		}
		for _, tt := range []struct {
			input, line string
			code        int
			want        string
		}{
			{"", "env set", 2, "at least one variable"},
			{"", "env set KEY", 2, "got no value for KEY"},
			{"", "env set KEY " + envSecret, 2, "write NAME=VALUE"},
			{"", "env set 1" + envSecret, 2, "argument 1: a variable's name"},
			{"", "env set BOTNODE_HTTP=x", 2, "a setting of botnode"},
			{envSecret, "env set DISCORD_TOKEN", 1, "botnode bot-token set"},
			{strings.Repeat("x", fsm.MaxEnvValue+1), "env set KEY", 2, "over 64 KiB"},
			{"", "env set KEY=\xff", 2, "isn't UTF-8"},
			{"", "env unset TYPO", 1, "botnode env list"},
			{"A=1\n" + envSecret, "env import", 2, "standard input, line 2"},
			{"A=1\nCOLOR=#5865F2", "env import", 2, "line 2: dotenv for Node.js ends the value at its #"},
			{"# nothing", "env import", 2, "has no variables"},
			{"", "env import nowhere.env", 2, "nowhere.env"},
			{many.String(), "env import", 1, "1000 variables"},
		} {
			b.runWithInput(tt.input, tt.line, tt.code, tt.want)
		}
		b.as("ops")
		b.run("env set A=1", 1, "--right deploy")
		b.wantEnv()
	})
}

func TestEnvNeedsNodesThatAcceptDeploys(t *testing.T) {
	onWorkerBed(t, 0, func(w *workerBed) {
		b := withDeployToken(w)
		b.run("env set A=1", 1, "no node has the bot's command")
		b.commit(&fsm.SetUpWorker{Bot: input.DefaultBot, WorkerSetup: fsm.WorkerSetup{Node: b.lab.Node("joe").Self()}})
		b.run("env set A=1", 1, "node joe lacks --accept-deploys")
	})
}
