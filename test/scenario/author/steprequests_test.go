package author

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

var errOnceMore = errors.New("once more")

// inStep runs f as a step without a result.
func inStep(c botnode.HandlerContext, name string, f func() error, opts ...botnode.StepOption) error {
	_, err := botnode.Step(c, name, func(context.Context, string) (bool, error) { return true, f() }, opts...)
	return err
}

// together runs functions in goroutines.
func together(fs ...func() error) error {
	var wg sync.WaitGroup
	errs := make([]error, len(fs))
	for n, f := range fs {
		wg.Go(func() { errs[n] = f() })
	}
	wg.Wait()
	return errors.Join(errs...)
}

func failFirstAttempt(c *botnode.Context) error {
	if c.Attempt() == 1 {
		return errOnceMore
	}
	return nil
}

// wantPosted checks the bot's messages, in any order, once it has nothing left to do.
func (c *cluster) wantPosted(want ...string) {
	c.t.Helper()
	c.settle()
	var got []string
	for _, m := range c.sim.Ledger().Posted() {
		if !m.Deduped {
			got = append(got, m.Content)
		}
	}
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		c.t.Errorf("the bot has sent %q, want %q", got, want)
	}
	if dead := c.deadLetters(); len(dead) > 0 {
		c.t.Errorf("dead letter: %s", dead[0].Err)
	}
}

// Each handler sends a, b and c, and runs twice.
func TestRequestsAreNamedByTheirStep(t *testing.T) {
	send := func(c *botnode.Context, text string) func() error { return func() error { return c.Reply(text) } }
	for name, handle := range map[string]func(*botnode.Context) error{
		"the rerun goes on": func(c *botnode.Context) error {
			if err := errors.Join(c.Reply("a"), inStep(c, "b", send(c, "b")), failFirstAttempt(c)); err != nil {
				return err
			}
			return c.Reply("c")
		},
		"nested": func(c *botnode.Context) error {
			err := inStep(c, "outer", func() error {
				if err := errors.Join(inStep(c, "inner", send(c, "a")), failFirstAttempt(c)); err != nil {
					return err
				}
				return c.Reply("b")
			})
			if err != nil {
				return err
			}
			return c.Reply("c")
		},
		"in goroutines of the step": func(c *botnode.Context) error {
			err := inStep(c, "ab", func() error { return errors.Join(together(send(c, "a")), together(send(c, "b"))) })
			if err = errors.Join(err, failFirstAttempt(c)); err != nil {
				return err
			}
			return c.Reply("c")
		},
		"beside each other and the handler": func(c *botnode.Context) error {
			after := func(d time.Duration, text string) error { return errors.Join(pause.For(c, d), c.Reply(text)) }
			slowly := func() error { return errors.Join(after(time.Second, "a"), pause.For(c, 3*time.Second)) }
			failing := func() error {
				if c.Attempt() == 1 {
					return errors.Join(pause.For(c, 3*time.Second), errOnceMore)
				}
				return c.Reply("b")
			}
			return together(
				func() error { return inStep(c, "a", slowly) },
				func() error { return inStep(c, "b", failing) },
				func() error { return after(2*time.Second, "c") },
			)
		},
		"the handler tries the step again": func(c *botnode.Context) error {
			err := inStep(c, "ab", func() error { return errors.Join(c.Reply("a"), errOnceMore) })
			if err != nil {
				err = inStep(c, "ab", func() error { return errors.Join(c.Reply("a"), c.Reply("b")) })
			}
			return errors.Join(err, c.Reply("c"), failFirstAttempt(c))
		},
		"in a stream": func(c *botnode.Context) error {
			_, err := botnode.Stream(c, "b", func(context.Context, string, io.Writer) error { return c.Reply("a") })
			if err = errors.Join(err, failFirstAttempt(c)); err != nil {
				return err
			}
			return c.Reply("c")
		},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			c := start(t, askedBy(handle), setup{})
			c.ask()
			if name == "in a stream" {
				c.wantPosted("a", "…", "c")
			} else {
				c.wantPosted("a", "b", "c")
			}
		})
	}
}

func TestStepLeavesTheHandlersRandomNumbers(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var drawn []uint64
		c := start(t, askedBy(func(c *botnode.Context) error {
			_, err := botnode.Step(c, "seed", func(context.Context, string) (uint32, error) {
				return c.Rand().Uint32(), nil
			})
			drawn = append(drawn, c.Rand().Uint64())
			return errors.Join(err, failFirstAttempt(c))
		}), setup{})
		c.ask()
		c.settle()
		if len(drawn) != 2 || drawn[0] != drawn[1] {
			t.Errorf("the runs have drawn %v", drawn)
		}
	})
}

// steppedScenes has each of answerScenes with each run of its acts in a step. Announcements can't be in one.
func steppedScenes(step func(i *botnode.Interaction, acts []act) error) map[string]scene {
	all := map[string]scene{}
	for name, s := range answerScenes() {
		if strings.Contains(name, "announce") || strings.Contains(name, "user-error") {
			continue
		}
		for from := range s.acts {
			for to := from + 1; to <= len(s.acts); to++ {
				stepped := func(i *botnode.Interaction) error { return step(i, s.acts[from:to]) }
				acts := slices.Concat(s.acts[:from], []act{stepped}, s.acts[to:])
				all[fmt.Sprintf("%s-%d%d", name, from, to)] = scene{s.click, acts, s.want}
			}
		}
	}
	return all
}

// What the user is left with doesn't depend on which of the answers are given in a step.
func TestAnswerInAStepCounts(t *testing.T) {
	plain := func(i *botnode.Interaction, acts []act) error {
		return inStep(i, "answer", func() error { return inTurn(i, acts) })
	}
	for name, step := range map[string]func(*botnode.Interaction, []act) error{
		"the run fails at its end": plain,
		"the run fails after the step": func(i *botnode.Interaction, acts []act) error {
			return errors.Join(plain(i, acts), failFirstAttempt(i.Context))
		},
		"nested": func(i *botnode.Interaction, acts []act) error {
			return inStep(i, "outer", func() error { return plain(i, acts) })
		},
		"the handler tries the step again": func(i *botnode.Interaction, acts []act) error {
			if inStep(i, "answer", func() error { return errors.Join(inTurn(i, acts), errOnceMore) }) == nil {
				return nil
			}
			return plain(i, acts)
		},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			scenes := steppedScenes(step)
			// A bot has at most 100 commands.
			for names := range slices.Chunk(slices.Sorted(maps.Keys(scenes)), 50) {
				some := maps.Clone(scenes)
				maps.DeleteFunc(some, func(name string, _ scene) bool { return !slices.Contains(names, name) })
				tb := simbot.Start(t, func() *botnode.Bot {
					return sceneBot(some, func(i *botnode.Interaction, name string) error {
						return errors.Join(inTurn(i, some[name].acts), failFirstAttempt(i.Context))
					})
				})
				checkScenes(t, tb, some, playAll(tb, some))
			}
		})
	}
}

// The next node skips the first step, and finds the second interrupted.
func TestAnswerInAStepCountsAfterAKill(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var waiting atomic.Int64
		hang := func(i *botnode.Interaction) error {
			if i.Attempt() > 1 {
				return nil
			}
			waiting.Add(1)
			<-i.Done()
			return i.Err()
		}
		finished := func(i *botnode.Interaction) error {
			return inStep(i, "draw", func() error { return i.Reply("picture") })
		}
		interrupted := func(acts ...act) act {
			return func(i *botnode.Interaction) error {
				err := inStep(i, "draw", func() error { return inTurn(i, acts) }, botnode.AtMostOnce())
				if !errors.Is(err, botnode.ErrInterrupted) {
					return err
				}
				return nil
			}
		}
		failSecond := func(i *botnode.Interaction) error {
			if i.Attempt() == 2 {
				return errOnceMore
			}
			return nil
		}
		picture, receipt, both := replying("picture"), replying("receipt"), []string{"picture", "receipt"}
		scenes := map[string]scene{
			"finished":             {false, []act{finished, hang, receipt}, both},
			"deferred":             {false, []act{deferring(false), finished, hang, receipt}, both},
			"interrupted":          {false, []act{interrupted(picture, hang), receipt, failSecond}, both},
			"deferred-interrupted": {false, []act{deferring(false), interrupted(picture, hang), receipt}, both},
			"before-its-answer":    {false, []act{interrupted(hang), receipt, failSecond}, both[1:]},
		}
		tb := simbot.Start(t, func() *botnode.Bot {
			return sceneBot(scenes, func(i *botnode.Interaction, name string) error {
				return inTurn(i, scenes[name].acts)
			})
		}, botnodetest.Nodes(3))
		all := playAll(tb, scenes)
		tb.Wait("all have come to the kill", func() bool { return waiting.Load() == int64(len(scenes)) })
		tb.Kill(tb.Owner(0))
		checkScenes(t, tb, scenes, all)
	})
}

// The step has deferred, so the run that skips it has more than a handler's 30 s too.
func TestDeferralInAStepGivesLaterRunsTime(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := start(t, doBot(func(i *botnode.Interaction) error {
			err := inStep(i, "draw", func() error { return errors.Join(i.Defer(false), i.Reply("picture")) })
			if err = errors.Join(err, failFirstAttempt(i.Context)); err != nil {
				return err
			}
			return errors.Join(pause.For(i, 40*time.Second), i.KV().Add("done", 1))
		}), setup{})
		c.interact(sim.Interact{Name: "do"})
		c.wantValue("done", "1")
	})
}

func TestStreamThatIsTriedAgainKeepsItsMessage(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		streaming := func(text string, result error) act {
			return func(i *botnode.Interaction) error {
				_, _ = botnode.Stream(i, "text", func(ctx context.Context, _ string, w io.Writer) error {
					_, err := io.WriteString(w, text)
					return errors.Join(err, pause.For(ctx, time.Second), result)
				})
				return nil
			}
		}
		half, whole, receipt := streaming("half", errOnceMore), streaming("whole", nil), replying("receipt")
		scenes := map[string]scene{
			"first":         {false, []act{half, whole, receipt}, []string{"whole", "receipt"}},
			"after-a-reply": {false, []act{replying("a"), half, whole, receipt}, []string{"a", "whole", "receipt"}},
		}
		tb := simbot.Start(t, func() *botnode.Bot {
			return sceneBot(scenes, func(i *botnode.Interaction, name string) error {
				return errors.Join(inTurn(i, scenes[name].acts), failFirstAttempt(i.Context))
			})
		})
		checkScenes(t, tb, scenes, playAll(tb, scenes))
	})
}
