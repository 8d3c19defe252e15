package botnode

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/stored"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/diagnostics/logthrottle"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/shard"
)

// This file deals with commands and timers that another version of the program has defined or stored.

// outdated answers a command whose options differ from those that this version defines. The command's function isn't
// run, because it would read zero values.
func (b *Bot) outdated(i *Interaction, why error) error {
	rt := i.rt
	command := i.command
	at := logthrottle.Now()
	rt.commandWarnings.Add("outdated "+command, func(times int) {
		log := rt.log().With(append(shard.OriginFields(i.entry), zap.Uint64("pos", i.entry.Pos))...)
		log.Warn("command not run: "+
			"the options that Discord sent don't match the command's definition in this version of the bot",
			zap.String("code", "command_outdated"), zap.String("command", command), zap.Error(why),
			zap.Int("times", times), at)
	})
	i.api.Notes.Skip(story.NoCommand)
	if b.unrouted != nil {
		return b.unrouted(i)
	}
	return replyUnknown(i)
}

// decodeStored decodes the value of a timer or a question.
func decodeStored[T any](b *Bot, raw []byte) (T, error) {
	v, err := stored.Decode[T](raw)
	if err != nil && b.SkipVersionChecks && json.Unmarshal(raw, new(T)) == nil {
		return v, nil // the only fault was a field that seems renamed
	}
	return v, err
}

// watchTimers reports the pending timers whose values this version can't decode, until ctx ends. It checks often at
// first, so that the first upgraded node of a rollout already shows the problem. It keeps checking, because nodes that
// run the other version may set more timers.
func (rt *runtime) watchTimers(ctx context.Context, n *node.Node) {
	told := false
	for wait := time.Second / 4; ; {
		begun := time.Now()
		p := rt.unreadableTimers(ctx)
		n.Tell(rt.name, p)
		if p.Message != "" && !told {
			rt.log().Warn("pending timers will fail: this version of the bot can't decode their values",
				zap.String("code", "timers_unreadable"), zap.String("problem", p.Message), zap.String("hint", p.Hint))
		}
		told = p.Message != ""
		wait = min(2*wait, time.Minute)
		if pause.For(ctx, max(wait, 50*time.Since(begun))) != nil { // uses at most a fiftieth of a core
			return
		}
	}
}

// unreadableTimers returns the status problem about pending timers whose values this version can't decode. The
// problem's message is empty if there are no such timers.
func (rt *runtime) unreadableTimers(ctx context.Context) api.Problem {
	var found []string
	for _, function := range slices.Sorted(maps.Keys(rt.bot.handlers)) {
		reads := rt.bot.handlers[function].reads
		if reads == nil {
			continue
		}
		var first error
		count := 0
		rt.eachTimer(ctx, function, func(value []byte) {
			if err := reads(value); err != nil {
				count++
				first = cmp.Or(first, err)
			}
		})
		if count > 0 {
			found = append(found, fmt.Sprintf("%s of function %s (%v)", plural.Of(count, "timer"), function, first))
		}
	}
	p := api.Problem{Code: "timers_unreadable"}
	if len(found) > 0 {
		p.Message = fmt.Sprintf("bot %s: the bot's code on one node can't decode the values of %s",
			rt.name, strings.Join(found, ", "))
		p.Hint = "deploy a version of the bot that can decode the old values, " +
			"or cancel the timers with `botnode timer cancel FUNCTION --all`"
	}
	return p
}

// timerPageSize is how many timers are read in one go. The node can't apply log entries during a read.
const timerPageSize = 1000

// eachTimer calls f with the value of each waiting timer of a function.
func (rt *runtime) eachTimer(ctx context.Context, function string, f func(value []byte)) {
	from := ""
	more := true
	for more && ctx.Err() == nil {
		var bodies [][]byte
		more = false
		rt.readBot(func(b *fsm.Bot) {
			for key, item := range b.KVScan(fsm.TimerKey(function, ""), from) {
				more = len(bodies) == timerPageSize
				if more {
					from = key
					break
				}
				bodies = append(bodies, item.Value) // the store never changes a value in place
			}
		})
		for _, body := range bodies {
			f(jsonscan.Get(body, "value"))
		}
	}
}
