//go:build unix

package chaos

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

// posts has the times at which users were shown each text.
type posts map[string][]time.Time

func (r *run) posts() posts {
	all := posts{}
	for _, p := range r.cluster.Sim.Ledger().Posted() {
		if !p.Deduped {
			all[p.Content] = append(all[p.Content], p.At)
		}
	}
	return all
}

// of returns the times of a text such as "receipt 7".
func (p posts) of(word string, n int) []time.Time { return p[fmt.Sprint(word, " ", n)] }

// before reports whether such a text was shown before a time.
func (p posts) before(word string, n int, t time.Time) bool {
	times := p.of(word, n)
	return len(times) > 0 && times[0].Before(t)
}

// judgedApart are the first words of the texts that test/tally doesn't know.
var judgedApart = []string{"picture", "receipt", "confirmation", "worker", "poll"}

// tallyPosts are the posts that test/tally judges.
func (r *run) tallyPosts() []sim.Posted {
	return slices.DeleteFunc(r.cluster.Sim.Ledger().Posted(), func(p sim.Posted) bool {
		word, _, _ := strings.Cut(p.Content, " ")
		return p.Interaction != 0 || slices.Contains(judgedApart, word)
	})
}

// keys returns the values of the store's keys that have a prefix. The judge compares the nodes' digests, so one node's
// keys stand for all.
func (r *run) keys(ctx context.Context, prefix string) map[string]string {
	items, err := r.cluster.nodes[0].client.KVList(ctx, prefix)
	if err != nil {
		r.violate("the keys below %s: %v", prefix, err)
	}
	values := map[string]string{}
	for _, item := range items {
		value, err := item.Bytes()
		if err != nil {
			r.violate("the key %s: %v", item.Key, err)
		}
		values[item.Key] = string(value)
	}
	return values
}
