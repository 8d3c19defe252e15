package execs

import (
	"bytes"
	"context"
	"errors"
	"os"
	"sync"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/worker"
)

const (
	// readSize bounds one chunk of output.
	readSize = 64 << 10
	// restWait bounds the reading of a command's last output. A process that couldn't be killed may hold a pipe open.
	restWait = time.Second
)

// streams are the standard input, output and error of a `botnode exec`: three pipes, or one terminal. They pass bytes
// unchanged, so that a database can be dumped through them.
type streams struct {
	isTerminal bool
	term       string
	// ours are the node's ends, and theirs the command's, in the order of the descriptors 0, 1 and 2. For a terminal,
	// all three of an array are the same file.
	ours, theirs [3]*os.File
}

// openStreams opens a terminal if the options ask for one and this system has one to give, and else pipes.
func openStreams(o api.ExecOptions) (*streams, error) {
	if o.Terminal != nil {
		if ours, theirs, err := openTerminal(); err == nil {
			resize(ours, *o.Terminal)
			return &streams{
				isTerminal: true, term: o.Term,
				ours: [3]*os.File{ours, ours, ours}, theirs: [3]*os.File{theirs, theirs, theirs},
			}, nil
		}
	}
	s := &streams{}
	var failed [3]error
	s.theirs[0], s.ours[0], failed[0] = os.Pipe()
	s.ours[1], s.theirs[1], failed[1] = os.Pipe()
	s.ours[2], s.theirs[2], failed[2] = os.Pipe()
	if err := errors.Join(failed[:]...); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

// connect gives the streams to a command that is about to start, and copies what it prints to out. A command that
// prints faster than out is read has to wait. The caller calls finish when the command has ended.
func (s *streams) connect(aborted, stopped context.Context, e *worker.Exec, out *output) (finish func()) {
	e.Stdin = s.theirs[0]
	e.Stdout = s.theirs[1]
	e.Stderr = s.theirs[2]
	running, endRunning := context.WithCancel(context.Background())
	var readers sync.WaitGroup
	started := e.Started
	// The readers begin no earlier, since a goroutine that waits for a pipe stops a virtual clock.
	e.Started = func(p worker.Processes) {
		closeAll(s.theirs) // the command has its own descriptors
		readers.Go(func() { copyOutput(running, s.ours[1], api.ExecStdout, out) })
		if !s.isTerminal {
			readers.Go(func() { copyOutput(running, s.ours[2], api.ExecStderr, out) })
		}
		started(p)
	}
	if s.isTerminal {
		e.Env = append(e.Env, "TERM="+s.term)
		// A shell ignores SIGTERM, but ends when its terminal hangs up. A hang-up also sends SIGCONT, so a command that
		// is being killed gets none.
		context.AfterFunc(stopped, func() {
			if aborted.Err() == nil {
				closeAll(s.ours)
			}
		})
	}
	return func() {
		endRunning()
		for _, end := range s.ours[1:] {
			_ = end.SetReadDeadline(time.Now().Add(restWait)) // fails only for a terminal that has hung up
		}
		readers.Wait()
	}
}

// copyOutput reads one stream to its end. It keeps to the bound of out while running lasts. After that, only the
// contents of the kernel's buffer are left.
func copyOutput(running context.Context, from *os.File, stream string, out *output) {
	buffer := make([]byte, readSize)
	for {
		out.awaitRoom(running)
		n, err := from.Read(buffer)
		if n > 0 {
			out.add(stream, bytes.Clone(buffer[:n]))
		}
		if err != nil {
			return
		}
	}
}

// write passes input on to the command, as much as that takes within pollWait.
func (s *streams) write(in api.ExecInput) (taken api.ExecTaken) {
	stdin := s.ours[0]
	if in.Resize != nil && s.isTerminal {
		resize(stdin, *in.Resize)
	}
	if len(in.Data) > 0 {
		_ = stdin.SetWriteDeadline(time.Now().Add(pollWait)) // if this fails, so does the write
		var err error
		taken.Bytes, err = stdin.Write(in.Data)
		taken.Closed = err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
	}
	if in.EOF && taken.Bytes == len(in.Data) {
		_ = stdin.Close() // it may be closed already
		taken.Closed = true
	}
	return taken
}

func (s *streams) close() {
	closeAll(s.ours)
	closeAll(s.theirs)
}

func closeAll(files [3]*os.File) {
	for _, f := range files {
		_ = f.Close() // it may be closed already, or nil
	}
}
