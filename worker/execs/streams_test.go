//go:build unix

package execs_test

import (
	"io"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// buffered is how much output a node keeps for its reader.
const buffered = 512 << 10

func textOf(out api.ExecOutput) (text string) {
	for _, chunk := range out.Chunks {
		text += string(chunk.Data)
	}
	return text
}

// randomBytes has all values, since a database may be dumped or restored through the streams.
func randomBytes(size int) []byte {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data) // it never fails
	return data
}

// echo has a process copy its input to its output. The process exits with 0 at the end of its input.
func (p *process) echo() {
	go func() {
		if _, err := io.Copy(p.Stdout, p.Stdin); err == nil { // otherwise the process has been ended
			p.exit(0)
		}
	}()
}

// sendToTheEnd sends all input as `botnode exec` does, which repeats what the command hasn't taken.
func (c *client) sendToTheEnd(data []byte) {
	c.Helper()
	wait.Until(c, "the end of the input", func() bool {
		piece := data[:min(len(data), api.MaxExecInput)]
		taken := c.send(api.ExecInput{Data: piece, EOF: len(piece) == len(data)})
		data = data[taken.Bytes:]
		return taken.Closed
	})
}

func TestAllOutputArrivesBeforeTheEnd(t *testing.T) {
	b := newBedWithStreams(t)
	c := b.start(script)
	p := b.process()
	p.print(p.Stdout, "one\n")
	p.print(p.Stderr, "a warning\n")
	p.print(p.Stdout, "two, without a line feed")
	p.exit(3)
	c.wantEnd(api.ExecEnd{Started: true, ExitCode: 3})
	if c.printed[api.ExecStdout] != "one\ntwo, without a line feed" || c.printed[api.ExecStderr] != "a warning\n" {
		t.Errorf("%q", c.printed)
	}
	if len(b.kept) > 0 {
		t.Errorf("the output has reached the bot's logs: %+v", b.kept)
	}
}

func TestClientGetsALostAnswerAgain(t *testing.T) {
	b := newBedWithStreams(t)
	c := b.start(script)
	p := b.process()
	p.print(p.Stdout, "one ")
	afterOne := c.read().Next
	p.print(p.Stdout, "two ")
	afterTwo := c.read().Next
	p.print(p.Stdout, "three")
	p.exit(0)
	wait.Until(t, "the end", func() bool { return c.peek(afterOne).End != nil })
	for _, want := range []struct {
		after uint64
		text  string
	}{{afterOne, "two three"}, {afterOne, "two three"}, {afterTwo, "three"}, {afterTwo + 99, ""}} {
		if got := textOf(c.peek(want.after)); got != want.text {
			t.Errorf("after %d: %q, want %q", want.after, got, want.text)
		}
	}
}

func TestCommandWaitsForASlowReaderAndLosesNothing(t *testing.T) {
	b := newBedWithStreams(t)
	c := b.start(script)
	p := b.process()
	dump := randomBytes(8 * buffered)
	go func() {
		if _, err := p.Stdout.Write(dump); err == nil {
			p.exit(0)
		}
	}()
	// Beyond the buffer, there may be one more read, and what the pipe holds when the command ends.
	const most = 2 * buffered
	for isOver := false; !isOver; {
		wait.Until(t, "a full buffer or the end", func() bool {
			out := c.peek(c.next)
			return out.End != nil || len(textOf(out)) > buffered*9/10
		})
		out := c.read()
		if size := len(textOf(out)); size > most {
			t.Fatalf("the node has buffered %d bytes", size)
		}
		isOver = out.End != nil
	}
	if got := c.printed[api.ExecStdout]; got != string(dump) {
		t.Errorf("%d bytes have arrived, which differ from the %d that were printed", len(got), len(dump))
	}
}

func TestInputAndItsEndReachTheCommand(t *testing.T) {
	b := newBedWithStreams(t)
	c := b.start(script)
	b.process().echo()
	data := randomBytes(api.MaxExecInput + 10)
	c.sendToTheEnd(data)
	c.wantEnd(api.ExecEnd{Started: true})
	if got := c.printed[api.ExecStdout]; got != string(data) {
		t.Errorf("%d bytes have come back, which differ from the %d that were sent", len(got), len(data))
	}
}

func TestClientLearnsThatTheCommandReadsNoMore(t *testing.T) {
	b := newBedWithStreams(t)
	c := b.start(script)
	b.check(b.process().Stdin.Close())
	if taken := c.send(api.ExecInput{Data: []byte("y\n")}); taken != (api.ExecTaken{Closed: true}) {
		t.Errorf("%+v", taken)
	}
}

func TestInputStaysOpenUntilItsRestIsTaken(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: the deadline of a pipe takes two real seconds")
	}
	b := newBedWithStreams(t)
	c := b.start(script)
	p := b.process()
	data := randomBytes(api.MaxExecInput)
	taken := c.send(api.ExecInput{Data: data, EOF: true})
	if taken.Bytes == len(data) || taken.Closed {
		t.Fatalf("a command that doesn't read has taken %+v", taken)
	}
	p.echo()
	c.sendToTheEnd(data[taken.Bytes:])
	c.wantEnd(api.ExecEnd{Started: true})
	if got := c.printed[api.ExecStdout]; got != string(data) {
		t.Errorf("%d bytes have come back, which differ from the %d that were sent", len(got), len(data))
	}
}

func TestTerminalFollowsItsUserAndHangsUp(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only a node on Linux has a terminal to give")
	}
	b := newBedWithStreams(t)
	size := api.TerminalSize{Columns: 80, Rows: 24}
	c := b.start(api.ExecOptions{Command: []string{"sh"}, Terminal: &size, Term: "xterm"})
	p := b.process()
	if !c.exec.Terminal || !slices.Contains(p.Env, "TERM=xterm") {
		t.Fatalf("%+v with the variables %q", c.exec, p.Env)
	}
	for _, next := range []api.TerminalSize{{Columns: 120, Rows: 40}, {}} {
		got, err := unix.IoctlGetWinsize(int(p.Stdin.Fd()), unix.TIOCGWINSZ)
		if err != nil || got.Col != size.Columns || got.Row != size.Rows {
			t.Fatalf("the size is %+v, %v, want %+v", got, err, size)
		}
		size = next
		c.send(api.ExecInput{Resize: &size})
	}
	p.print(p.Stderr, "$ ")
	wait.Until(t, "the prompt", func() bool { return strings.Contains(textOf(c.peek(0)), "$ ") })

	p.ignoresSIGTERM.Store(true) // as a shell does, which ends when it can read no more
	go func() {
		_, _ = io.Copy(io.Discard, p.Stdin) // an error is a hang-up too
		p.exit(129)
	}()
	b.check(b.router.End(t.Context(), c.exec))
	c.wantEnd(api.ExecEnd{Started: true, ExitCode: 129, Why: "it was interrupted"})
}
