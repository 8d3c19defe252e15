package dev

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
)

// nodeID names the only node.
const nodeID = "dev"

// maxLine bounds a line of input.
const maxLine = 1 << 20

// session is one run of `botnode dev`: a node, a simulated Discord, and the state of the prompt.
type session struct {
	o     Options
	lab   *lab.Lab
	guild sim.ID
	// actor is who types, where, and in which language. It is changed only while out is locked, because the output
	// reads it.
	actor       sim.Interact
	as          string      // the prompt's name for the user, "" before :as
	hasCommands bool        // the program registers commands
	lastMessage *sim.Said   // the user's last message, or nil
	fatal       chan error  // capacity 1
	finishes    bool        // the program has functions to run at shutdown
	crashes     uint64      // how often the worker had crashed when the node last started
	switches    string      // privileged intents to switch on at the real Discord, or ""
	begun       time.Time   // when the bot was connected
	failed      atomic.Bool // a line was refused, or a handler has given up

	out  sync.Mutex // guards Stdout, and what follows
	seen struct {
		shown, requests int
	}

	proxyPort, consolePort *port // nil for none
}

// startSession starts the node and waits until the bot is connected.
func startSession(ctx context.Context, o Options) (*session, error) {
	o.Stdout = escaping{o.Stdout}
	o.Stderr = zapcore.Lock(zapcore.AddSync(o.Stderr))
	s := &session{o: o, fatal: make(chan error, 1)}
	log := s.logger()
	var err error
	s.lab, err = lab.New(lab.Options{
		Discord: sim.Options{
			Guilds: 1, Members: 10, Channels: 3, GlobalLimit: -1, NoRouteLimits: true, ReplayBuffer: -1,
			NewApplication: o.NewApplication, BotPermissions: sim.Administrator, KeepShown: true,
			IsStub: deferral.IsStub,
		},
		ExcuseStalls: true,
		Servers:      s.servers,
		Logger:       func(string) *zap.Logger { return log },
		Program: func(string) node.Program {
			p := o.Program()
			if len(p.Interests) > 0 {
				s.switches = p.Intents.Switches()
			}
			s.hasCommands = len(p.Commands) > 0
			return s.configured(p)
		},
		Tune: func(_ string, n *node.Options) {
			n.Bots[0].HasWorker = len(o.Command) > 0
			n.TracingEnv = os.Getenv
		},
		Fatal: func(_ string, err error) {
			select {
			case s.fatal <- err:
			default:
			}
		},
	})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	if err := s.open(ctx); err != nil {
		s.close()
		return nil, err
	}
	s.begun = time.Now()
	s.guild = s.lab.Discord().GuildIDs()[0]
	s.actor.User = s.lab.Discord().Members(s.guild)[0]
	s.actor.Channel = s.lab.Discord().TextChannels(s.guild)[0]
	return s, nil
}

// open starts the node and its servers.
func (s *session) open(ctx context.Context) error {
	if err := s.openPorts(); err != nil {
		return err
	}
	if err := s.lab.Add(ctx, nodeID); err != nil {
		return err
	}
	if err := s.connected(ctx); err != nil {
		return err
	}
	return s.putClientKey(ctx)
}

// connected waits until the bot is connected, or returns why Discord refuses it.
func (s *session) connected(ctx context.Context) error {
	ctx, refuse := context.WithCancelCause(ctx)
	var refusal error
	var watch sync.WaitGroup
	if s.o.NewApplication {
		watch.Go(func() {
			refusal = s.refusal(ctx)
			refuse(refusal)
		})
	}
	err := s.workerStarted(ctx, true)
	if err == nil {
		err = s.lab.WaitSettled(ctx)
	}
	refuse(nil)
	watch.Wait()
	if err != nil && refusal != nil {
		return refusal
	}
	return err
}

// refusal waits for Discord to refuse the bot. It returns nil if ctx ends before that.
func (s *session) refusal(ctx context.Context) (err error) {
	_ = pause.Until(ctx, func() bool {
		st, _ := s.lab.Node(nodeID).Status(ctx) // on error the status has no problems
		for _, p := range st.Problems {
			if p.Code == "bot_refused" {
				err = errs.WithHint(errors.New(p.Message), p.Hint)
			}
		}
		return err != nil
	})
	return err
}

// logger shows the node's warnings.
func (s *session) logger() *zap.Logger {
	enc := zap.NewDevelopmentEncoderConfig()
	enc.TimeKey = ""
	enc.NameKey = ""
	core := zapcore.NewCore(zapcore.NewConsoleEncoder(enc), zapcore.AddSync(s.o.Stderr), zapcore.WarnLevel)
	return zap.New(failureCore{core, &s.failed})
}

// lines reads the input on a goroutine. That goroutine outlives the session unless the input is
// closed, because a read from a terminal can't be interrupted.
func lines(ctx context.Context, r io.Reader) <-chan string {
	ch := make(chan string)
	go func() {
		defer close(ch)
		in := bufio.NewScanner(r)
		in.Buffer(nil, maxLine)
		for in.Scan() {
			select {
			case ch <- in.Text():
			case <-ctx.Done():
				return
			}
		}
	}()
	return ch
}

// errQuit ends the session.
var errQuit = errors.New("quit")

// serve executes the input's lines, and meanwhile prints what the bot does on its own.
func (s *session) serve(ctx context.Context, in <-chan string) error {
	watch, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	wg.Go(func() { s.follow(watch) })
	for {
		s.prompt()
		select {
		case <-ctx.Done():
			return nil
		case err := <-s.fatal:
			return fmt.Errorf("fatal node error: %w", err)
		case line, ok := <-in:
			if !ok && s.o.Proxy == "" {
				return s.settleWithin(ctx, s.o.Timeout)
			}
			if !ok {
				in = nil // keep serving the proxy's clients
				continue
			}
			if err := s.line(ctx, strings.TrimRight(line, "\r")); errors.Is(err, errQuit) {
				return nil
			} else if err != nil && ctx.Err() == nil {
				s.failed.Store(true)
				s.printf("! %v\n", err)
			}
		}
	}
}

// line executes one line and waits until the bot has handled it.
func (s *session) line(ctx context.Context, line string) error {
	if strings.TrimSpace(line) == "" {
		return nil
	}
	if name, rest, ok := cutCommand(line); ok {
		if err := s.command(ctx, name, rest); err != nil {
			return err
		}
		return s.settle(ctx)
	}
	if rest, ok := cutSlash(line); ok && len(s.offered(ctx)) > 0 {
		if err := s.slash(ctx, rest); err != nil {
			return err
		}
		return s.settle(ctx)
	}
	line = s.withMentions(line)
	m, err := s.lab.Discord().Say(sim.Say{User: s.actor.User, Channel: s.actor.Channel, DM: s.actor.DM, Content: line})
	if err != nil {
		return err
	}
	s.lastMessage = m
	if m.Delivered == 0 {
		return errors.New("the bot didn't receive the message: check that its Intents include guild messages")
	}
	return s.settle(ctx)
}

// settle waits until everything has been handled, and prints the results.
func (s *session) settle(ctx context.Context) error { return s.settleWithin(ctx, listenerTime) }

// settleWithin is settle, with the time that a worker's listeners may take.
func (s *session) settleWithin(ctx context.Context, listeners time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, s.o.Timeout)
	defer cancel()
	err := s.lab.WaitSettled(ctx)
	if err == nil {
		err = s.workerSettled(ctx, listeners)
	}
	s.show()
	return err
}
