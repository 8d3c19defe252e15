package fsm

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
)

// crowdOf is so many that their guild is taken in steps.
const crowdOf = 3000

// crowded is a GUILD_CREATE of guild g that names very many members.
func crowded(s int64, g discord.Snowflake) Event { return crowdedBy(crowdOf, s, g) }

func crowdedBy(members int, s int64, g discord.Snowflake) Event {
	raw := fmt.Appendf(nil, `{"id":"%s","members":[`, g)
	for i := range members {
		raw = fmt.Appendf(raw, `{"user":{"id":"%d"},"roles":[],"avatar":"%0400d"},`, i+1, i)
	}
	raw = append(raw[:len(raw)-1], "]}"...)
	return Event{S: s, Type: discord.EventGuildCreate, Guild: g, Lane: g, Raw: raw, Slices: cache.Slice(raw).Slices}
}

// TestGuildArrivesInSteps: a guild of very many members holds up no other one. Its own events
// wait until it is whole, but for interactions. Another node may go on from a snapshot.
func TestGuildArrivesInSteps(t *testing.T) {
	b := setup(t)
	b.must(&Rules{N: KnownRules}, &Interests{Bot: testBot, Rev: 1, List: []Interest{
		{Type: "MESSAGE_CREATE", Handlers: []string{"log"}}, {Type: "INTERACTION_CREATE", Handlers: []string{"hi"}}, {Type: "GUILD_CREATE", Handlers: []string{"come"}},
	}})
	click := message(5, 40)
	click.Type = discord.EventInteractionCreate
	b.must(events(1, 1, crowded(2, 40), message(3, 40), message(4, 44), click))
	members := func() int { n, _ := b.bot().Cache().Count(cache.Members); return n }
	seen := func() (all []int64) {
		for _, e := range b.pending() {
			all = append(all, e.S)
		}
		return all
	}
	if got := seen(); !slices.Equal(got, []int64{4, 5}) || members() > 0 || !b.bot().Arriving(shard0) || b.bot().Arriving(shard1) {
		t.Fatalf("handlers are shown %v, and %d members are there", got, members())
	}
	for step := range uint64(100) {
		if !b.bot().Sweeping() {
			break
		}
		had := members()
		b.must(&Sweep{Bot: testBot, Step: step, Most: 1000})
		if members() > had+1000 {
			t.Fatalf("one step takes %d members", members()-had)
		}
		if err := b.Restore(bytes.NewReader(b.snapshot())); err != nil {
			t.Fatal(err)
		}
	}
	if away, in := b.bot().Cache().Home(40); away || !in || members() != crowdOf {
		t.Errorf("%d members, unavailable: %v, there: %v", members(), away, in)
	}
	if got := seen(); !slices.Equal(got, []int64{4, 5, 2, 3}) {
		t.Errorf("handlers are shown %v", got)
	}
}

// TestGuildThatComesAgain while its first GUILD_CREATE is being taken is taken in steps again.
func TestGuildThatComesAgain(t *testing.T) {
	b := setup(t)
	b.must(&Rules{N: KnownRules}, &Interests{Bot: testBot, Rev: 1, List: []Interest{{Type: "GUILD_CREATE", Handlers: []string{"come"}}}})
	b.must(events(1, 1, crowded(2, 40), crowded(3, 40)))
	shown := map[int]int{} // events in the journal -> steps
	for step := uint64(0); b.bot().Sweeping(); step++ {
		b.must(&Sweep{Bot: testBot, Step: step, Most: crowdOf})
		shown[len(b.pending())]++
	}
	if shown[0] < 5 || shown[1] < 5 || shown[2] != 1 {
		t.Errorf("steps by how many of the two were shown: %v", shown)
	}
}

// TestGuildGoesInSteps, where all nodes know how. Its handlers hear of it once nothing is left.
func TestGuildGoesInSteps(t *testing.T) {
	for rules, left := range map[uint64]int{rulesDepartures - 1: 0, rulesDepartures: crowdOf} {
		b := setup(t)
		b.must(events(1, 1, crowded(2, 40)), &Rules{N: rules})
		b.must(events(1, 2, Event{S: 3, Type: discord.EventGuildDelete, Guild: 40, Lane: 40, Raw: []byte(`{"id":"40"}`)}))
		members := func() int { n, _ := b.bot().Cache().Count(cache.Members); return n }
		for ; b.bot().Sweeping(); left -= 1000 {
			if away, _ := b.bot().Cache().Home(40); !away || members() != left || len(b.pending()) > 0 {
				t.Fatalf("rules %d: %d members, want %d; unavailable: %v; %d events", rules, members(), left, away, len(b.pending()))
			}
			b.must(&Sweep{Bot: testBot, Step: b.bot().Sweeps, Most: 1000})
			if err := b.Restore(bytes.NewReader(b.snapshot())); err != nil {
				t.Fatal(err)
			}
		}
		p := b.pending()
		if _, in := b.bot().Cache().Home(40); in || left > 0 || members() > 0 || len(p) != 1 || len(p[0].Before) == 0 {
			t.Errorf("rules %d: there: %v, %d members, %d not removed in steps, events %v", rules, in, members(), left, p)
		}
	}
}

// TestOlderRulesTakeAGuildAtOnce, as nodes of an older version do.
func TestOlderRulesTakeAGuildAtOnce(t *testing.T) {
	b := setup(t)
	b.must(&Rules{N: rulesArrivals - 1})
	b.must(events(1, 1, crowded(2, 40)))
	if n, _ := b.bot().Cache().Count(cache.Members); n != crowdOf || b.bot().Sweeping() {
		t.Errorf("%d members, something is left to do: %v", n, b.bot().Sweeping())
	}
}

// BenchmarkLargestGuild is for how long a guild of 50,000 members holds up the others at the most,
// taken at once and in steps.
func BenchmarkLargestGuild(b *testing.B) {
	large := EncodeBatch([][]byte{Encode(1, events(1, 1, crowdedBy(50_000, 2, 40)))})
	for _, rules := range []uint64{rulesArrivals - 1, rulesArrivals} {
		b.Run(fmt.Sprintf("rules=%d", rules), func(b *testing.B) {
			longest := time.Duration(0)
			for b.Loop() {
				m, index := NewMachine(), uint64(0)
				apply := func(entry []byte) {
					index++
					begun := time.Now()
					m.Apply(index, entry)
					longest = max(longest, time.Since(begun))
				}
				for _, cmd := range []Command{
					&Rules{N: rules}, &Up{Node: joe}, &Configure{Bot: testBot, Config: []byte("{}")}, &Layout{Bot: testBot, Total: 2, To: 1},
					&Grant{Bot: testBot, Shard: shard0, To: joe}, &Ready{Bot: testBot, Shard: shard0, Epoch: 1, SID: "s1", S: 1, Raw: []byte("{}")},
				} {
					apply(EncodeBatch([][]byte{Encode(1, cmd)}))
				}
				apply(large)
				for bot := m.state.bots[testBot]; bot.Sweeping(); {
					apply(EncodeBatch([][]byte{Encode(1, &Sweep{Bot: testBot, Step: bot.Sweeps, Most: 1000})}))
				}
			}
			b.ReportMetric(float64(longest.Microseconds())/1000, "ms/longest")
		})
	}
}

func TestLargeCommandsUnpack(t *testing.T) {
	noise := make([]byte, 3*MaxBatch+1)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // which never fails
	for _, c := range []struct {
		cmd  []byte
		most int
	}{{crowded(2, 40).Raw, MaxBatch}, {noise, len(noise) + 4}, {slices.Concat(noise, make([]byte, MaxBatch-1)), len(noise) + 1000}} {
		entry := EncodeBatch([][]byte{c.cmd})
		if got, err := SplitBatch(entry); err != nil || len(got) != 1 || !bytes.Equal(got[0], c.cmd) || len(entry) > c.most {
			t.Errorf("%d bytes in an entry of %d come back as %d commands: %v", len(c.cmd), len(entry), len(got), err)
		}
	}
}
