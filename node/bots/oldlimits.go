package bots

import (
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/transport"
)

// This file lets nodes of the previous version, whose limiters use another protocol, take part in a
// cluster during an upgrade.

// HandleOldLimits answers a message from a limiter of the previous version. It doesn't block.
func (a *Bots) HandleOldLimits(from transport.Peer, req []byte, reply func([]byte, error)) {
	inc, read := binary.Uvarint(req)
	if read <= 0 || inc != a.o.Self.Inc {
		reply(nil, errors.New("ignored a rate limiter message that was sent before the receiving node restarted"))
		return
	}
	l, bot, msg, err := a.limiterOf(req[read:])
	if err != nil {
		reply(nil, err)
		return
	}
	if was, _ := a.oldLimits.Swap(from.ID, from.Incarnation); was != from.Incarnation {
		l.SetLeader(a.leader()) // no limiter leads while an old one is connected
	}
	if back := l.AnswerOld(msg, reply); back != nil {
		a.wg.Go(func() { a.sendToOldLimiter(from, bot, back) })
	}
}

// sendToOldLimiter retries sending a message for a few seconds. A limiter that misses it allows its node
// fewer requests.
func (a *Bots) sendToOldLimiter(to transport.Peer, bot string, msg []byte) {
	ctx, cancel := context.WithTimeout(a.ctx, 5*time.Second)
	defer cancel()
	_ = pause.Try(ctx, 100*time.Millisecond, func() error {
		b := append(binary.AppendUvarint(nil, to.Incarnation), forBot(bot, msg)...)
		_, err := a.o.Node.Call(ctx, to.ID, a.o.OldLimits, b)
		return err
	})
}

// hasOldLimiters reports whether a node of the previous version is connected.
func (a *Bots) hasOldLimiters() bool {
	found := false
	a.oldLimits.Range(func(id, inc any) bool {
		//nolint:errcheck,forcetypeassert // nothing else is stored
		process := fsm.NodeRef{ID: id.(string), Inc: inc.(uint64)}
		found = found || a.o.Node.Linked(process)
		return true
	})
	return found
}
