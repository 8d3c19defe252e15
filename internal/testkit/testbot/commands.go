package testbot

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/internal/base/pause"
)

// HasCommands names the variable that gives Tally its slash commands, if it isn't empty. Its value names the node
// in the keys of RanOnPrefix.
const HasCommands = "TALLYBOT_COMMANDS"

// The names of Tally's slash commands. Each has the option n, adds 1 to the key command/N, and answers "answer N" in
// private.
const (
	// QuickCommand announces its answer.
	QuickCommand = "quick"
	// BusyCommand announces its answer after some work, during which a fault may begin.
	BusyCommand = "busy"
	// SlowCommand takes longer than Discord waits, so botnode defers it.
	SlowCommand = "slow"
	// DrawCommand answers from inside a step, and then sends "follow-up N". It often runs again after a conflict.
	DrawCommand = "draw"
)

// BeganPrefix begins the key in which a command stores when the run that took effect began, in Unix milliseconds.
const BeganPrefix = "began/"

// RanOnPrefix begins the key in which a command stores the node of the run that took effect.
const RanOnPrefix = "ran-on/"

// busyTime is how long BusyCommand takes. It ends before botnode would defer it.
const busyTime = 1500 * time.Millisecond

// SlowCommandTime is how long SlowCommand takes.
const SlowCommandTime = 3500 * time.Millisecond

// drawTime is how long the step of DrawCommand takes.
const drawTime = 700 * time.Millisecond

type commandOptions struct{ N int }

func addCommands(b *botnode.Bot, node string, patience botnode.Option) {
	add := func(name string, handle func(i *botnode.Interaction, n int) error) {
		botnode.Slash(b, name, "A command of the tests", func(i *botnode.Interaction, o commandOptions) error {
			if err := i.KV().Add("command/"+strconv.Itoa(o.N), 1); err != nil {
				return err
			}
			began := strconv.AppendInt(nil, time.Now().UnixMilli(), 10)
			if err := i.KV().Put(BeganPrefix+strconv.Itoa(o.N), began); err != nil {
				return err
			}
			if err := i.KV().Put(RanOnPrefix+strconv.Itoa(o.N), []byte(node)); err != nil {
				return err
			}
			return handle(i, o.N)
		}, patience)
	}
	add(QuickCommand, announceAnswer)
	add(BusyCommand, func(i *botnode.Interaction, n int) error {
		if err := pause.For(i, busyTime); err != nil {
			return err
		}
		return announceAnswer(i, n)
	})
	add(SlowCommand, func(i *botnode.Interaction, n int) error {
		if err := pause.For(i, SlowCommandTime); err != nil {
			return err
		}
		return i.RespondEphemeral(fmt.Sprint("answer ", n))
	})
	add(DrawCommand, draw)
	addPolls(b, patience)
}

func announceAnswer(i *botnode.Interaction, n int) error {
	return i.AnnounceMessage(botnode.Text("answer %d", n).WithEphemeral(true))
}

func draw(i *botnode.Interaction, n int) error {
	if err := countByReading(i.Context, "order/draws"); err != nil {
		return err
	}
	_, err := botnode.Step(i, "draw", func(ctx context.Context, _ string) (bool, error) {
		if err := pause.For(ctx, drawTime); err != nil {
			return false, err
		}
		return true, i.RespondEphemeral(fmt.Sprint("answer ", n))
	})
	if err != nil {
		return err
	}
	return i.RespondEphemeral(fmt.Sprint("follow-up ", n))
}
