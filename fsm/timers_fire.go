package fsm

// MaxFire bounds the timers that one Fire turns into entries. If ten thousand are due at
// once, the commands behind them shouldn't have to wait for all.
const MaxFire = 200

// Fire turns a function's due timers into journal entries.
//
// Guard: none; timers that aren't due stay. Now is the leader's clock.
type Fire struct {
	Bot      string
	Function string
	Now      int64 // Unix milliseconds
}

func (c *Fire) wire(x codec) {
	x.string(&c.Bot)
	x.string(&c.Function)
	x.int(&c.Now)
}

func (c *Fire) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	for range MaxFire {
		idx := b.kv.timers.of[c.Function]
		if idx == nil {
			break
		}
		first, _ := idx.Min()
		if first.at > c.Now {
			break
		}
		item, _ := b.kv.items.Get(first.key)
		sh := b.shardForTimer(s, c.Function, first.key, item.Value)
		if sh == nil {
			return refused("none of the nodes that run the bot's shards defines the timer function " + c.Function)
		}
		b.fire(s, sh, first.key, item, c.Now)
	}
	return Result{}
}
