package shard

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// A bot's budget is its session start limit: how many more IDENTIFYs Discord accepts today. The leader reads it from
// Discord, and commits it to the state.

// beginBudgetRead marks a bot's session start limit as being read by led. It returns false if led is already reading
// it, since the rules repeat their request every few seconds.
func (l *leaderLoop) beginBudgetRead(led *protocol.Leader, bot string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.reading[bot] == led {
		return false
	}
	l.reading[bot] = led
	return true
}

// endBudgetRead removes the mark that beginBudgetRead has set.
func (l *leaderLoop) endBudgetRead(led *protocol.Leader, bot string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.reading[bot] == led {
		delete(l.reading, bot)
	}
}

// readBudget asks Discord for the session start limit and proposes it, along with a layout if the bot has none.
func (l *leaderLoop) readBudget(led *protocol.Leader, term uint64, bot string) {
	b := l.m.bots[bot]
	if b == nil || !l.beginBudgetRead(led, bot) {
		return
	}
	defer l.endBudgetRead(led, bot)
	ctx, cancel := context.WithTimeout(l.m.ctx, 15*time.Second)
	defer cancel()
	outstanding := l.m.outstandingPermits(bot)
	info, err := l.m.gatewayInfo(ctx, b)
	if err != nil {
		l.noteBudgetUnread(led, bot, err)
		return
	}
	var generation uint64
	var layout uint32
	var shards string
	l.m.o.Machine.View(func(_ uint64, s *fsm.State) {
		generation = s.Generation
		if bs := s.Bot(bot); bs != nil {
			layout = bs.Layout
			shards = bs.Config.Shards
		}
	})
	if layout == 0 && shards != "manual" {
		cmd, err := layoutOf(bot, shards, info.Shards)
		if err != nil {
			l.m.log.Error("invalid shards setting", zap.String("bot", bot),
				zap.String("code", "bad_shards"), zap.Error(err))
			return
		}
		l.m.leadSubmit(term, fsm.Encode(generation, cmd), func(fsm.Result, error) {})
	}
	budget := fsm.IdentifyBudget{
		Remaining: max(0, info.Remaining-outstanding), Limit: info.Limit, MaxConcurrency: info.MaxConcurrency,
	}
	l.m.leadSubmit(term, fsm.Encode(generation, &fsm.Budget{Bot: bot, Budget: budget}), func(r fsm.Result, err error) {
		if err != nil || r.Code != fsm.OK {
			return
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.leader == led {
			delete(l.unread, bot)
			led.BudgetRead(bot)
			led.Recommended(bot, info.Shards)
			led.SetBudgetReset(bot, l.m.now()+info.ResetAfter)
		}
		l.notify()
	})
}

// outstandingPermits counts a bot's outstanding permits. Discord may not have counted their IDENTIFYs yet.
func (m *Manager) outstandingPermits(bot string) (n int) {
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		b := s.Bot(bot)
		if b == nil {
			return
		}
		for _, key := range b.PermitKeys() {
			if _, held := b.Permit(key); held {
				n++
			}
		}
	})
	return n
}

// layoutOf returns the command that sets a bot's shards according to its setting: auto, a number, or LO-HI/N. With
// auto, the bot gets the recommended number.
func layoutOf(bot, setting string, recommended int) (*fsm.Layout, error) {
	set, err := fsm.ParseShards(setting)
	if err == nil && set.Total == 0 {
		set, err = fsm.ParseShards(strconv.Itoa(recommended))
	}
	if err != nil {
		return nil, err
	}
	return &fsm.Layout{Bot: bot, Total: set.Total, From: set.From, To: set.To}, nil
}

// ErrBadResponse is wrapped by an error of BotOptions.Info if Discord answered, but not with the information.
var ErrBadResponse = errors.New("unexpected response from discord")

// ErrTokenRefused is wrapped by an error of BotOptions.Info if Discord refuses the bot's token.
var ErrTokenRefused = errors.New("discord rejected the bot's token")

// infoTimeout is how long a node tries to reach Discord by itself.
const infoTimeout = 5 * time.Second

// infoHedgeDelay is how long a leader waits for one node's answer before it also asks the next node.
const infoHedgeDelay = time.Second

// gatewayInfo asks Discord for a bot's gateway information, through another node if this one doesn't reach Discord.
// Otherwise a leader that is cut off from Discord would give no permits to IDENTIFY, though the other nodes could use
// them. If Discord itself rejects the request, no other node is asked, since each would get the same answer.
func (m *Manager) gatewayInfo(ctx context.Context, b *BotOptions) (GatewayInfo, error) {
	own, cancel := context.WithTimeout(ctx, infoTimeout)
	info, err := b.Info(own)
	cancel()
	if err == nil || errors.Is(err, ErrBadResponse) {
		return info, err
	}
	var up []string
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		for _, id := range s.Nodes() {
			if n, _ := s.Node(id); n.Up && id != m.o.Self.ID {
				up = append(up, id)
			}
		}
	})
	if info := m.infoViaPeers(ctx, up, b.Name); info.valid() {
		return info, nil
	}
	return GatewayInfo{}, err
}

// valid reports whether the answer names a gateway and a number of shards.
func (i GatewayInfo) valid() bool { return i.URL != "" && i.Shards > 0 }

// infoViaPeers asks the nodes in turn for a bot's gateway information. Several of them may be cut off from Discord, so
// it waits only infoHedgeDelay for one node before it also asks the next. It returns the first good answer, or the zero
// value.
func (m *Manager) infoViaPeers(ctx context.Context, ids []string, bot string) GatewayInfo {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan GatewayInfo, len(ids))
	next := time.NewTimer(0)
	defer next.Stop()
	var asked, answered int
	for answered < len(ids) {
		select {
		case <-ctx.Done():
			return GatewayInfo{}
		case info := <-answers:
			if info.valid() {
				return info
			}
			answered++
			next.Reset(0)
		case <-next.C:
			if asked == len(ids) {
				continue
			}
			id := ids[asked]
			asked++
			m.wg.Go(func() { answers <- m.infoFromPeer(ctx, id, bot) })
			next.Reset(infoHedgeDelay)
		}
	}
	return GatewayInfo{}
}

// infoFromPeer has another node read a bot's gateway information. It returns the zero value on failure.
func (m *Manager) infoFromPeer(ctx context.Context, id, bot string) (info GatewayInfo) {
	answer, err := m.send(ctx, id, message{Kind: msgInfo, Bot: bot})
	if err == nil {
		err = json.Unmarshal(answer, &info)
	}
	if err == nil && !info.valid() {
		err = errors.New("response has no gateway URL or shard count")
	}
	if err != nil {
		m.log.Debug("failed to fetch Discord's gateway information through another node",
			zap.String("peer", id), zap.Error(err))
		return GatewayInfo{}
	}
	return info
}

// handleInfo answers a leader that doesn't reach Discord by itself.
func (m *Manager) handleInfo(ctx context.Context, bot string) ([]byte, error) {
	b := m.bots[bot]
	if b == nil {
		return nil, fmt.Errorf("unknown bot %q on this node", bot)
	}
	ctx, cancel := context.WithTimeout(ctx, infoTimeout)
	defer cancel()
	info, err := b.Info(ctx)
	if err != nil {
		return nil, err
	}
	return json.Marshal(info)
}
