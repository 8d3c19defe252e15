package deploy

import (
	"context"
	"os"
	"time"

	"golang.org/x/term"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/internal/base/pause"
)

// leaseEvery is how often `botnode exec` tells the node that its user is still there, and how large the terminal is.
const leaseEvery = time.Second

// sendInput passes standard input on to the command, until either ends.
func (s *execSession) sendInput(ctx context.Context) {
	buffer := make([]byte, api.MaxExecInput)
	for ctx.Err() == nil {
		n, err := s.Stdin.Read(buffer)
		if !s.send(ctx, api.ExecInput{Data: buffer[:n], EOF: err != nil}) {
			return
		}
	}
}

// send returns when the command has taken all of the input. It reports whether the command takes more.
func (s *execSession) send(ctx context.Context, in api.ExecInput) bool {
	for {
		once, cancel := context.WithTimeout(ctx, remote.ReadTimeout)
		taken, err := s.execs.Input(once, s.exec, in)
		cancel()
		if err != nil {
			// Nobody knows how much has arrived, and the command must not go on with a gap in its input.
			s.end(ctx)
			return false
		}
		in.Data = in.Data[min(taken.Bytes, len(in.Data)):]
		if taken.Closed || len(in.Data) == 0 {
			return !taken.Closed
		}
	}
}

// renewLease keeps the command alive while this process is, even if its output waits for a slow reader such as less.
func (s *execSession) renewLease(ctx context.Context) {
	pause.Every(ctx, leaseEvery, func(time.Time) {
		var in api.ExecInput
		if s.terminal != nil {
			in.Resize = s.terminal.size()
		}
		ctx, cancel := context.WithTimeout(ctx, remote.AnswerWait)
		defer cancel()
		_, _ = s.execs.Input(ctx, s.exec, in) // the requests for output notice a lasting failure
	})
}

// localTerminal is the terminal at which a person has typed `botnode exec`, by its two file descriptors.
type localTerminal struct{ in, out int }

// newLocalTerminal returns nil unless all three standard streams are a terminal. If one is redirected, the command gets
// pipes, which keep its two outputs apart and its bytes unchanged.
func newLocalTerminal(a *remote.Caller) *localTerminal {
	var descriptors []int
	for _, stream := range []any{a.Stdin, a.Out, a.ErrOut} {
		file, isFile := stream.(*os.File)
		if !isFile || !term.IsTerminal(int(file.Fd())) {
			return nil
		}
		descriptors = append(descriptors, int(file.Fd()))
	}
	return &localTerminal{in: descriptors[0], out: descriptors[1]}
}

func (t *localTerminal) size() *api.TerminalSize {
	columns, rows, _ := term.GetSize(t.out) // programs take 0 for an unknown size
	return &api.TerminalSize{Columns: uint16(columns), Rows: uint16(rows)}
}

// makeRaw leaves echo, editing and Ctrl-C to the command's own terminal, until restore is called.
func (t *localTerminal) makeRaw() (restore func()) {
	before, err := term.MakeRaw(t.in)
	if err != nil {
		return func() {}
	}
	return func() { _ = term.Restore(t.in, before) }
}
