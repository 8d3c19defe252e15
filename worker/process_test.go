//go:build unix

package worker

import (
	"bufio"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/worker/link"
)

func kill(t *testing.T, pid string) {
	t.Helper()
	id, err := strconv.Atoi(pid)
	if err == nil {
		err = syscall.Kill(id, syscall.SIGKILL)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestTheTreeEndsWithItsFirstProcess(t *testing.T) {
	b := newBed(t, family)
	l := b.started()
	pids := b.line()
	assertAre(t, pids, running)
	kill(t, strings.Fields(pids)[0])
	if m := l.expect(link.OpEnded); m.Copy != 1 || m.Why != "signal: killed" {
		t.Errorf("%+v", m)
	}
	assertAre(t, pids, dead)
}

func TestNoProcessOutlivesAKilledSupervisor(t *testing.T) {
	for _, state := range []string{running, paused} {
		t.Run(state, func(t *testing.T) {
			t.Parallel()
			supervisor, l, pids := startSupervisorProcess(t)
			l.beat(state == running)
			become(t, pids, state)
			kill(t, strconv.Itoa(supervisor.Process.Pid))
			_ = supervisor.Wait()
			become(t, pids, dead)
		})
	}
}

// startSupervisorProcess returns a supervisor in a process of its own, its link, and the ids of its copy's processes.
func startSupervisorProcess(t *testing.T) (*exec.Cmd, *fakeLink, string) {
	t.Helper()
	n := newFakeNode(t)
	supervisor := exec.CommandContext(t.Context(), os.Args[0])
	supervisor.Env = append(os.Environ(), superviseVariable+"="+n.addr, "TMPDIR="+t.TempDir())
	out, err := supervisor.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := supervisor.Start(); err != nil {
		t.Fatal(err)
	}
	l := n.link()
	l.start(1)
	pids, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	return supervisor, l, pids
}

func TestCopiesArePausedWhileTheSupervisorIsFrozen(t *testing.T) {
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skipf("the watchdog needs it: %v", err)
	}
	t.Parallel()
	supervisor, l, pids := startSupervisorProcess(t)
	signal := func(s syscall.Signal) {
		if err := supervisor.Process.Signal(s); err != nil {
			t.Fatal(err)
		}
	}
	l.send(link.Message{Op: link.OpExplain})
	l.expect(link.OpExplain) // the beats before it may be from before the start
	l.expect(link.OpBeat)
	l.expect(link.OpBeat)
	signal(syscall.SIGSTOP)
	become(t, pids, paused)
	signal(syscall.SIGCONT)
	l.expect(link.OpBeat)
	assertAre(t, pids, paused)
	l.keepBeating()
	become(t, pids, running)
	signal(syscall.SIGKILL)
	_ = supervisor.Wait()
}

// The outer shell ends at once at SIGTERM, as npm may. The program below it holds none of the pipes.
func TestStopLetsEveryProcessFinish(t *testing.T) {
	file := filepath.Join(t.TempDir(), "saved")
	b := newBed(t, `sh -c 'trap "sleep 0.3; echo saved >$0; exit" TERM; echo $$; exec >/dev/null 2>&1
		while :; do sleep 0.05; done' `+file+` & wait`)
	l := b.started()
	pid := b.line()
	l.send(link.Message{Op: link.OpStop, Copy: 1})
	if m := l.expect(link.OpEnded); m.Why != "signal: terminated" {
		t.Errorf("%+v", m)
	}
	if text, err := os.ReadFile(file); string(text) != "saved\n" {
		t.Errorf("its handler wrote %q, %v", text, err)
	}
	assertAre(t, pid, dead)
}

func TestAProgramThatIgnoresSIGTERMIsKilled(t *testing.T) {
	for name, grace := range map[string]time.Duration{"after the grace": 2 * time.Second, "by order": time.Hour} {
		t.Run(name, func(t *testing.T) {
			b := newBed(t, `trap "" TERM; `+family, func(o *Options, _ *fakeNode) { o.times.grace = grace })
			l := b.started()
			pids := b.line()
			begun := time.Now()
			l.send(link.Message{Op: link.OpStop, Copy: 1})
			if grace == time.Hour {
				l.send(link.Message{Op: link.OpStop, Copy: 1, Kill: true})
			}
			m := l.expect(link.OpEnded)
			if took := time.Since(begun); m.Why != "signal: killed" || grace < time.Hour && took < grace {
				t.Errorf("after %v: %+v", took, m)
			}
			assertAre(t, pids, dead)
		})
	}
}

func TestWhyQuotesTheError(t *testing.T) {
	b := newBed(t, `echo starting; printf '%s\n' "old news" "connecting" "/app/bot.js:3" "    throw e" "    ^" "" \
		"Error: bad key $DISCORD_TOKEN" "    at main (bot.js:3:9)" "Emitted 'error' event on Client instance at:" \
		"}" "Node.js v22.1.0" >&2; exit 7`)
	const want = "exit status 7: connecting | Error: bad key [hidden]"
	if m := b.started().expect(link.OpEnded); m.Why != want || strings.Contains(m.Stack, "at main") {
		t.Errorf("%+v, want %q and no call in a missing file", m, want)
	}
}

func TestWarningsAndOldLinesAreNoCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var o output
		o.keepIfCause("the database is slow")
		time.Sleep(time.Minute)
		o.keepIfCause("(node:12) [DEP0040] DeprecationWarning: punycode")
		o.keepIfCause("(Use `node --trace-deprecation ...` to show where the warning was created)")
		o.keepIfCause("botnode: events waited 1.4 s for the program to load: file operations (1.4 s)")
		o.keepIfCause("Error: x")
		if got := o.lastErrors(); got != "Error: x" {
			t.Errorf("the cause is %q", got)
		}
	})
}

func TestACrashOfBunIsQuotedByItsError(t *testing.T) {
	const printed = `$ bun db.ts
 9 | const db = new Database("main.db");
10 |
11 | db.query("select * from x").all()
      ^
SQLiteError: no such table: x
      errno: 1,
 byteOffset: -1,

      at /app/db.ts:11:3

Bun v1.5.0 (Linux x64)
error: script "start" exited with code 1`
	var o output
	for line := range strings.SplitSeq(printed, "\n") {
		o.keepIfCause(line)
	}
	if got := o.lastErrors(); got != "SQLiteError: no such table: x" {
		t.Errorf("the cause is %q", got)
	}
}

func TestMinifiedCodeIsNoCause(t *testing.T) {
	message := "Error: " + strings.Repeat("invalid config ", 20)
	var o output
	for _, line := range []string{"/app/main.cjs:1", strings.Repeat("let e=f(t);", 100), "   ^", "", message} {
		o.keepIfCause(line)
	}
	if got := o.lastErrors(); !strings.HasPrefix(got, "Error: invalid config") {
		t.Errorf("the cause is %q", got)
	}
}

func TestASyntaxErrorHasItsLocation(t *testing.T) {
	for want, lines := range map[string][]string{
		"f(; | a.js:3: SyntaxError: x": {"/my app/a.js:3", "f(;", "  ^", "SyntaxError: x", "    at wrapSafe"},
		"a.mjs:3: SyntaxError: x":      {"file:///app/a.mjs:3", "  f(;", "SyntaxError: x"},
		"a.py:2: IndentationError: x":  {`  File "/app/a.py", line 2`, "    f()", "IndentationError: x"},
		"Error: x | SyntaxError: y":    {"/app/a.js:3", "Error: x", "    at main", "SyntaxError: y"},
	} {
		var o output
		for _, line := range lines {
			o.keepIfCause(line)
		}
		if got := o.lastErrors(); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestCleanStopQuotesNothing(t *testing.T) {
	b := newBed(t, `trap "exit 0" TERM; echo old news >&2; while :; do sleep 0.05; done`)
	l := b.started()
	b.line()
	l.send(link.Message{Op: link.OpStop, Copy: 1})
	if m := l.expect(link.OpEnded); m.Why != "exit status 0" || m.ExitCode == nil || *m.ExitCode != 0 {
		t.Errorf("%+v", m)
	}
}

func TestEarlyExitIsExplained(t *testing.T) {
	if m := newBed(t, `echo no config >&2`).started().expect(link.OpEnded); m.Why != "exit status 0: no config" {
		t.Errorf("%+v", m)
	}
}

func TestAProgramThatHasGoneIsReported(t *testing.T) {
	program := filepath.Join(t.TempDir(), "bot")
	if err := os.WriteFile(program, []byte("#!/bin/sh\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	b := newBed(t, "", func(o *Options, _ *fakeNode) { o.Command = []string{program} })
	if err := os.Remove(program); err != nil {
		t.Fatal(err)
	}
	if m := b.started().expect(link.OpEnded); m.Copy != 1 || !strings.Contains(m.Why, "no such file") {
		t.Errorf("%+v", m)
	}
}

func TestOutput(t *testing.T) {
	// The long line is cut in the middle of the key.
	long := `printf "%` + strconv.Itoa(maxLine-8) + `s%s and more\n" x $DISCORD_TOKEN`
	b := newBed(t, `printf '\033[31mred\033[0m\a\r\n\n'; `+long+`; printf "no end $DISCORD_TOKEN"`)
	b.started().expect(link.OpEnded)
	if got := receive(t, "a line", b.lines); got.Text != "red\uFFFD" || got.Stream != "stdout" || got.PID == 0 {
		t.Errorf("%+v", got)
	}
	if got := b.line(); len(got) > maxLine || strings.TrimSpace(got) != "..." {
		t.Errorf("%d bytes: %q", len(got), strings.TrimSpace(got))
	}
	if got := b.line(); got != "no end [hidden]" {
		t.Errorf("%q", got)
	}
}

func TestAProgressBarHidesSecrets(t *testing.T) {
	b := newBed(t, `printf "\r1 $DISCORD_TOKEN\r2 $DISCORD_TOKEN\r\n"; printf 'first-half\rsecond-half\n'`,
		func(o *Options, _ *fakeNode) { o.Hide = redact.New([]string{"first-half\rsecond-half"}) })
	b.started().expect(link.OpEnded)
	if got := b.line() + ", " + b.line(); got != "2 [hidden], [hidden]" {
		t.Errorf("%q", got)
	}
}

func TestCheck(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("bot.js", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"no-such-program": `can't run "no-such-program": executable file not found in $PATH; install it`,
		"bot.js":          "put an interpreter before the file",
		"./bot.js":        "permission denied; put an interpreter before the file",
		"DEBUG=1":         "DEBUG=... is an environment variable, not a command: put it before `botnode`",
		"node bot.js":     "its arguments separately",
	} {
		if err := Check([]string{name}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", name, err, want)
		}
	}
}

// hidingKeeper knows a secret of the program.
type hidingKeeper struct{}

func (k hidingKeeper) Open(_ context.Context, at *Place) (Run, error) {
	at.Hide = strings.NewReplacer("s3cret", "***").Replace
	return k, nil
}

func (hidingKeeper) Started(Processes)           {}
func (hidingKeeper) Close(context.Context, bool) {}

func TestAnEndHidesTheProgramsSecrets(t *testing.T) {
	keep := func(o *Options, _ *fakeNode) { o.Keeper = hidingKeeper{} }
	b := newBed(t, "echo bad password s3cret >&2; exit 1", keep)
	if why := b.started().expect(link.OpEnded).Why; why != "exit status 1: bad password ***" {
		t.Error(why)
	}
}

// watchingKeeper passes on the processes of each copy.
type watchingKeeper chan Processes

func (k watchingKeeper) Open(context.Context, *Place) (Run, error) { return k, nil }
func (k watchingKeeper) Started(p Processes)                       { k <- p }
func (watchingKeeper) Close(context.Context, bool)                 {}

func TestTheKeeperLearnsWhetherSIGTERMSufficed(t *testing.T) {
	for trap, grace := range map[string]time.Duration{"": time.Hour, `trap "" TERM; `: 200 * time.Millisecond} {
		t.Run(grace.String(), func(t *testing.T) {
			k := make(watchingKeeper, 1)
			b := newBed(t, trap+family, func(o *Options, _ *fakeNode) {
				o.Keeper, o.times.grace = k, grace
			})
			l := b.started()
			b.line()
			l.send(link.Message{Op: link.OpStop, Copy: 1})
			l.expect(link.OpEnded)
			if at := (<-k).Terminated(); at.IsZero() != (trap != "") {
				t.Errorf("with %q: terminated at %v", trap, at)
			}
		})
	}
}
