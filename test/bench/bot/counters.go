package main

import (
	"strconv"
	"time"

	"github.com/botnode/botnode"
)

// computeTime is for how long the command "compute" keeps a thread busy.
const computeTime = 5 * time.Millisecond

// counters has commands that count, and announce the number as README's first example does. The bench builds this
// program with the last release too.
func counters() *botnode.Bot {
	b := botnode.New()
	count := func(name string, next func(i *botnode.Interaction) (int64, error)) {
		botnode.Slash(b, name, "Counts", func(i *botnode.Interaction, _ struct{}) error {
			n, err := next(i)
			if err != nil {
				return err
			}
			return i.Announcef("%d", n)
		})
	}
	count("increment", func(i *botnode.Interaction) (int64, error) { return i.KV().Increment("incremented", 1) })
	count("update", func(i *botnode.Interaction) (int64, error) {
		return botnode.Update(i.KV(), "updated", func(n *int64) error {
			*n++
			return nil
		})
	})
	count("add", func(i *botnode.Interaction) (int64, error) { return 0, i.KV().Add("added", 1) })
	count("uncontested", func(i *botnode.Interaction) (int64, error) {
		return i.KV().Increment("own/"+strconv.FormatUint(i.Position()%10_000, 10), 1)
	})
	count("compute", func(i *botnode.Interaction) (steps int64, err error) {
		for begun := time.Now(); time.Since(begun) < computeTime; {
			steps++
		}
		return steps, i.KV().Add("computed", 1)
	})
	return b
}
