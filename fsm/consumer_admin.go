package fsm

import "slices"

// RestartConsumer asks that a consumer's copies be replaced by new ones. The result's Version identifies the restart:
// it has succeeded when Consumer.Started reaches that version, and has failed when Consumer.Failed does.
//
// Guard: Version is one above Consumer.Version. So a repeat has no effect.
type RestartConsumer struct {
	ConsumerRef
	Version uint64
	// Wait is how long the restart may wait for a quiet moment. It is NoWait under rules before RulesQuietWait.
	Wait WaitLimit
}

func (c *RestartConsumer) wire(x codec) {
	c.ConsumerRef.wire(x)
	x.uint(&c.Version)
	c.Wait.wireLast(x)
}

func (c *RestartConsumer) apply(s *State) Result { return c.restart(s, true) }

func (c *RestartConsumer) restart(s *State, isByOperator bool) Result {
	return c.change(s, func(b *Bot, consumer *Consumer) Result {
		isNew := c.Version == consumer.Version+1
		if isNew && consumer.Name == WorkerConsumer {
			if isByOperator {
				b.retryFailedMoves()
			}
			b.restartAll(s, c.Wait)
		} else if isNew {
			consumer.Version++
			consumer.beginQuietWait(c.Wait)
		}
		return Result{Version: min(c.Version, consumer.Version)}
	})
}

func (s *State) anyLastRestart() bool {
	return slices.ContainsFunc(s.allConsumers(), func(c *Consumer) bool { return c.lastRestart > 0 })
}

func (s *State) wireLastRestarts(x codec) {
	for _, c := range s.allConsumers() {
		x.uint(&c.lastRestart)
	}
}

// DropConsumer removes a consumer, so that the journal no longer keeps events for it. A worker goes with all its parts.
//
// Guard: the consumer has no copy, not even an offered one. So a late repeat doesn't remove a consumer that is in use
// again.
type DropConsumer struct{ ConsumerRef }

func (c *DropConsumer) apply(s *State) Result {
	return c.change(s, func(b *Bot, consumer *Consumer) Result {
		dropped := []*Consumer{consumer}
		if IsOfWorker(c.Consumer) {
			dropped = b.ofWorker
		}
		for _, d := range dropped {
			if len(d.Copies) > 0 {
				return Result{
					Code: Conflict,
					Msg:  d.Copies[0].Where + " is still running the worker, or is waiting to start it",
				}
			}
		}
		for _, d := range dropped {
			delete(b.consumers.byName, d.Name)
		}
		if IsOfWorker(c.Consumer) {
			b.Home = Home{}
		}
		b.indexWorker()
		return Result{}
	})
}
