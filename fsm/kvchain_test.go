package fsm

import (
	"slices"
	"strconv"
	"testing"
)

// chainBench has the entries 1 to 3 at joe, and 4 and 5 at mike.
func chainBench(t *testing.T) *bench {
	b := setup(t)
	b.must(&Rules{N: RulesChains}, events(1, 1, message(2, 40), message(3, 40), message(4, 40)))
	b.must(&Grant{Bot: testBot, Shard: shard0, Epoch: 1, From: joe, To: mike})
	b.must(events(2, 4, message(5, 40), message(6, 40)))
	return b
}

// count returns the commit of a run that has read the key "n" as absent, and writes 1.
func count(pos uint64, runner NodeRef) *Done {
	d := done(pos, "log", runner)
	d.Reads = []KVRead{{Key: "n"}}
	d.Writes = []KVChange{{Key: "n", Value: []byte("1")}}
	return d
}

// countAfter returns the commit of a run that has read what its predecessor writes, and adds one.
func countAfter(predecessor *Done) *Done {
	read := predecessor.Writes[0].Value
	n, _ := strconv.Atoi(string(read))
	d := done(predecessor.Pos+1, "log", predecessor.Runner)
	d.Link.After = []RunID{{Shard: shard0, Pos: predecessor.Pos, Handler: "log"}}
	d.Link.Reads = []KVContent{{Key: "n", Sum: ContentSum(true, read, 0)}}
	d.Writes = []KVChange{{Key: "n", Value: []byte(strconv.Itoa(n + 1))}}
	return d
}

func TestLinksOfAChain(t *testing.T) {
	first := count(1, joe)
	second := countAfter(first)
	third := countAfter(second)
	rival := count(4, mike)
	firstAgain := countAfter(&Done{Pos: 0, Runner: joe, Writes: rival.Writes})
	write := func(ch KVChange) *KVWrite { return &KVWrite{Bot: testBot, ID: 1, Change: ch} }
	for name, tt := range map[string]struct {
		log   []Command
		want  []Code
		holds string
	}{
		"in order": {[]Command{first, second, third}, []Code{OK, OK, OK}, "3"},
		"repeated": {[]Command{first, second, first, second, third}, []Code{OK, OK, Old, Old, OK}, "3"},
		"lost, and proposed again": {
			[]Command{first, third, second, third}, []Code{OK, Gap, OK, OK}, "3",
		},
		"the predecessor is refused": {
			[]Command{rival, first, second, third}, []Code{OK, Conflict, Gap, Gap}, "1",
		},
		"the predecessor is refused, and runs again": {
			[]Command{rival, first, firstAgain, second, third}, []Code{OK, Conflict, OK, Conflict, Gap}, "2",
		},
		"a write between two links": {
			[]Command{first, write(KVChange{Key: "n", Add: 5}), second}, []Code{OK, OK, Conflict}, "6",
		},
		"a deletion between two links": {
			[]Command{first, write(KVChange{Key: "n", Delete: true}), second}, []Code{OK, OK, Conflict}, "",
		},
		"the same value with another expiry": {
			[]Command{first, write(KVChange{Key: "n", Value: []byte("1"), Expires: 9}), second},
			[]Code{OK, OK, Conflict}, "1",
		},
	} {
		b := chainBench(t)
		var codes []Code
		for _, res := range b.do(tt.log...) {
			codes = append(codes, res.Code)
		}
		if item, _ := b.bot().KVGet("n"); !slices.Equal(codes, tt.want) || string(item.Value) != tt.holds {
			t.Errorf("%s: %v, and the key holds %q; want %v and %q", name, codes, item.Value, tt.want, tt.holds)
		}
	}
}

// An older node finds a link malformed, so it must have no effect on a newer node either.
func TestLinkNeedsItsRules(t *testing.T) {
	b := setup(t)
	first := count(1, joe)
	b.must(&Rules{N: RulesChains - 1}, events(1, 1, message(2, 40), message(3, 40)), first)
	if res := b.do(countAfter(first))[0]; res != needsRules(RulesChains) {
		t.Errorf("the result is %+v", res)
	}
}

func TestClaimsAreServedInOrder(t *testing.T) {
	b := chainBench(t)
	expect := func(when string, pos uint64, want ...uint64) {
		t.Helper()
		e, _ := b.bot().Entry(shard0, pos)
		claims, _ := b.bot().ClaimsAhead(e.Runner, RunID{Shard: shard0, Pos: pos, Handler: "log"})
		var ahead []uint64
		for _, claim := range claims {
			ahead = append(ahead, claim.FirstRun.Pos)
		}
		if !slices.Equal(ahead, want) {
			t.Errorf("%s: ahead of entry %d are the claims of %v, want %v", when, pos, ahead, want)
		}
	}
	claim := func(pos uint64, runner NodeRef) {
		t.Helper()
		d := done(pos, "log", runner)
		d.Link.Claim = "n"
		if res := b.do(d)[0]; res.Code != Gap {
			t.Errorf("the claim of entry %d is answered with %+v", pos, res)
		}
	}
	b.must(&KVWrite{Bot: testBot, ID: 1, Change: KVChange{Key: "n", Add: 1}})
	b.do(count(1, joe), countAfter(count(1, joe)))
	expect("another node was refused", 4, 1)
	expect("the same node was refused", 3)
	claim(4, mike)
	claim(3, joe)
	claim(5, mike)
	expect("the run is in the first claim", 2)
	expect("the run has come during its node's turn", 3, 4)
	expect("the run has joined a claim that waits", 5, 1)
	b.must(done(1, "log", joe))
	expect("the rest of the chain is left", 4, 1)
	b.must(done(2, "log", joe))
	expect("the chain is finished", 5)
}
