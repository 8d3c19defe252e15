// Package tally works out what the messages to testbot.Tally must cause: which exact values the replicated store must
// have in the end, and which answers Discord must show.
//
// The package contacts neither a node nor Discord. It only compares what its caller passes in.
package tally

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
)

// Want is the keys and the answers that a set of messages must cause.
type Want struct {
	// Guilds counts the messages of each guild, and Updates the messages of each guild that update the shared value.
	Guilds, Updates map[string]int
	// Sums is what Increment adds to each of its keys. SumKeys is the number of these keys.
	Sums    map[string]int
	SumKeys int
	// Races has, for each key, the messages that race to write it first. Racers counts all these messages.
	Races  map[string][]string
	Racers int
	// Pairs counts the messages that have a handler that fails beside one that doesn't.
	Pairs int
	// Deaths counts the messages whose handler ends its process.
	Deaths int
	// Chatter is what the store must have for the ordinary messages, by guild.
	Chatter map[string]Chatter
	// Answers has the texts of the answers. An answer with true must be seen exactly once, and with false at most once.
	Answers map[string]bool
}

// Chatter is the count of a guild's ordinary messages, and the sum of their numbers. If one message is lost and another
// is doubled, the count is right but the sum isn't.
type Chatter struct{ Count, Sum int }

// New returns the Want of no messages.
func New() *Want {
	return &Want{
		Guilds: map[string]int{}, Updates: map[string]int{}, Sums: map[string]int{}, SumKeys: 1,
		Races: map[string][]string{}, Answers: map[string]bool{},
	}
}

// Add notes what message number i to a guild must cause, and returns the message's text. With deadly, one message in a
// thousand ends the process that handles it.
func (w *Want) Add(i int, guild string, deadly bool) string {
	n := strconv.Itoa(i)
	words := []string{"!tally", n}
	w.Guilds[guild]++
	w.Answers["count "+n] = true
	if i%5 == 0 {
		words = append(words, "update")
		w.Updates[guild]++
	}
	if i%10 == 1 { // two of a burst for one key
		key := strconv.Itoa(i / 20 % w.SumKeys)
		words = append(words, "sum="+key)
		w.Sums[key] += i
	}
	if i%5 == 2 { // four of a burst for one key
		race := strconv.Itoa(i / 20)
		words = append(words, "first="+race)
		w.Races[race] = append(w.Races[race], n)
		w.Racers++
	}
	if i%20 == 3 {
		words = append(words, "pair")
		w.Pairs++
		w.Answers["calm "+n] = true
		w.Answers["stubborn "+n] = true
	}
	if i%1000 == 500 && deadly {
		words = append(words, "die")
		w.Deaths++
		w.Answers["mortal "+n] = true
	}
	return strings.Join(words, " ")
}

// Undone notes that a restore has taken message i back. It must leave nothing in the store, but may have been answered.
func (w *Want) Undone(i int) {
	one := New()
	one.Add(i, "", false)
	for a := range one.Answers {
		w.Answers[a] = false
	}
}

// Sum adds up counts.
func Sum(m map[string]int) (n int) {
	for _, v := range m {
		n += v
	}
	return n
}

// Store compares the keys of a node with the values that they must have. It skips botnode's own keys.
func (w *Want) Store(items []api.KVItem) error {
	got := map[string]string{}
	for _, it := range items {
		if strings.HasPrefix(it.Key, "botnode/") {
			continue
		}
		b, err := it.Bytes()
		if err != nil {
			return err
		}
		got[it.Key] = string(b)
	}
	for _, check := range []func(map[string]string) error{w.updates, w.races, w.attempts, w.ends} {
		if err := check(got); err != nil {
			return err
		}
	}
	want := map[string]string{}
	for key, n := range map[string]int{
		"total": Sum(w.Guilds), "won": len(w.Races), "late": w.Racers - len(w.Races),
		"calm": w.Pairs, "stubborn": w.Pairs, "mortal": w.Deaths,
	} {
		number(want, key, n)
	}
	for key, n := range w.Sums {
		number(want, "sum/"+key, n)
	}
	for g, n := range w.Guilds {
		number(want, "guild/"+g, n)
	}
	for g, c := range w.Chatter {
		number(want, "chatter/"+g, c.Count)
		number(want, "chatter/"+g+"/sum", c.Sum)
	}
	return differ(got, want)
}

// mostDifferences is how many keys an error names.
const mostDifferences = 20

// differ names the keys that have other values than they must have.
func differ(got, want map[string]string) error {
	all := maps.Clone(want)
	maps.Copy(all, got)
	var wrong []string
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if got[key] != want[key] {
			wrong = append(wrong, fmt.Sprintf("%s is %q, want %q", key, got[key], want[key]))
		}
	}
	if n := len(wrong); n > 0 {
		return fmt.Errorf("%d keys of the store are wrong: %s", n, strings.Join(wrong[:min(n, mostDifferences)], "; "))
	}
	return nil
}

func number(want map[string]string, key string, n int) {
	if n != 0 {
		want[key] = strconv.Itoa(n)
	}
}

// updates checks the shared value. Like the checks below, it removes the keys that it has checked from got.
func (w *Want) updates(got map[string]string) error {
	var tally struct {
		Count   int            `json:"count"`
		ByGuild map[string]int `json:"by_guild"`
	}
	if len(w.Updates) > 0 {
		if err := json.Unmarshal([]byte(got["tally"]), &tally); err != nil {
			return fmt.Errorf("tally is %q: %w", got["tally"], err)
		}
	}
	guildsDiffer := len(w.Updates) > 0 && !maps.Equal(tally.ByGuild, w.Updates)
	if tally.Count != Sum(w.Updates) || guildsDiffer {
		return fmt.Errorf("%d updates are counted as %+v, want %v", Sum(w.Updates), tally, w.Updates)
	}
	delete(got, "tally")
	return nil
}

func (w *Want) races(got map[string]string) error {
	for race, who := range w.Races {
		if won := got["first/"+race]; !slices.Contains(who, won) {
			return fmt.Errorf("the race %s of %v was won by %q", race, who, won)
		}
		delete(got, "first/"+race)
	}
	return nil
}

// attempts checks how often the stubborn handler has run: at least three times for each of the Pairs, since it fails
// twice. It runs more often if it is interrupted.
func (w *Want) attempts(got map[string]string) error {
	text := got["stubborn/attempts"]
	delete(got, "stubborn/attempts")
	n, err := strconv.Atoi(text)
	tooFew := err != nil || n < 3*w.Pairs
	if w.Pairs > 0 && tooFew {
		return fmt.Errorf("%q attempts of %d messages that fail twice", text, w.Pairs)
	}
	return nil
}

func (w *Want) ends(got map[string]string) error {
	ends := 0
	maps.DeleteFunc(got, func(key, _ string) bool {
		died := strings.HasPrefix(key, "died/")
		if died {
			ends++
		}
		return died
	})
	if ends != w.Deaths {
		return fmt.Errorf("%d handlers ended their process, want %d", ends, w.Deaths)
	}
	return nil
}

// Ledger compares the answers that users can see with the answers that they must see. It returns how many repeated
// answers were hidden by their nonce.
func (w *Want) Ledger(posted []sim.Posted) (hidden int, err error) {
	seen := map[string]int{}
	for _, p := range posted {
		if p.Deduped {
			hidden++
			continue
		}
		seen[p.Content]++
	}
	var lost, doubled, strange []string
	for a, must := range w.Answers {
		if must && seen[a] == 0 {
			lost = append(lost, a)
		}
	}
	for a, n := range seen {
		if _, asked := w.Answers[a]; !asked {
			strange = append(strange, a)
		} else if n > 1 {
			doubled = append(doubled, a)
		}
	}
	if len(lost)+len(doubled)+len(strange) > 0 {
		return hidden, fmt.Errorf("lost %v, doubled %v, unasked %v", lost, doubled, strange)
	}
	return hidden, nil
}
