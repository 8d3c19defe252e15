//go:build unix

package dev

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/cli"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

// withWorker runs `dev -- command` as the stock binary does.
func withWorker(t *testing.T, input string, command ...string) (stdout, stderr string, err error) {
	t.Helper()
	var out, errs output
	cmd := Command(program, func() cli.Program { return cli.Program{} })
	cmd.SetArgs(append([]string{"--"}, command...))
	cmd.SetIn(strings.NewReader(input))
	cmd.SetOut(&out)
	cmd.SetErr(&errs)
	err = cmd.ExecuteContext(t.Context())
	return out.text.String(), errs.text.String(), err
}

func TestWorker(t *testing.T) {
	t.Parallel()
	out, errs, err := withWorker(t, "/hello\n/helo\n:restart\n!slow\n", testproc.DiscordPy(t), "../testdata/bot.py")
	for _, want := range []string{"bot: hi\n", "did you mean /hello?", "bot: slow is done\n"} {
		if strings.Count(out, want) != 1 {
			t.Errorf("not once %q in\n%s%s", want, out, errs)
		}
	}
	if !strings.Contains(errs, "slow has begun\n") || !errors.Is(err, errFailed) { // for /helo
		t.Errorf("%v\n%s", err, errs)
	}
}

func TestEditsAndEmbeds(t *testing.T) {
	t.Parallel()
	const input = ":delete\none\n:edit two\n:delete\n/rank user=ada\n:members\n/rank user=user1\n"
	out, errs, _ := withWorker(t, input, testproc.DiscordPy(t), "../testdata/bot.py")
	for _, want := range []string{
		"type one first", "bot: was one, is two\n", "bot: gone: two\n", `":members" lists`, "\nuser1\n",
		"bot: counting\n", "bot (edited): done\n     | Rank\n     | xp: 7\n",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in\n%s%s", want, out, errs)
		}
	}
}

func TestAListenerThatThrowsFailsAScript(t *testing.T) {
	t.Parallel()
	out, errs, err := withWorker(t, "!throw\n", testproc.DiscordPy(t), "../testdata/bot.py")
	if !errors.Is(err, errFailed) || !strings.Contains(errs, "ValueError: as ordered") {
		t.Errorf("%v\n%s%s", err, out, errs)
	}
}

func TestDevSaysThatFilesAreReal(t *testing.T) {
	t.Parallel()
	if _, errs, _ := withWorker(t, "", "false"); !strings.Contains(errs, "the bot writes to its real files") {
		t.Error(errs)
	}
}

func TestAWorkerThatDoesntStart(t *testing.T) {
	t.Parallel()
	_, _, err := withWorker(t, "", "sh", "-c", "echo no database >&2; exit 3")
	if err == nil || !strings.Contains(err.Error(), "failed to start: exit status 3: no database") {
		t.Error(err)
	}
	err = Run(t.Context(), Options{
		Program: program, Command: []string{"sleep", "300"}, Timeout: 2 * time.Second,
		Stdin: strings.NewReader(""), Stdout: new(output), Stderr: new(output),
	})
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a program that never logs in: %v", err)
	}
}
