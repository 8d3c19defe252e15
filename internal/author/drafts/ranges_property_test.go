package drafts

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/fsm"
)

// members is the size of the ranking "k", whose keys lie among the others.
const members = 4

func (m model) deletePrefix(prefix string) {
	maps.DeleteFunc(m, func(key string, _ int64) bool { return strings.HasPrefix(key, prefix) })
}

// first is what a loop over a range gets, if it stops after n keys.
func (m model) first(n int, r fsm.KVRange, reverse bool) (out []string) {
	keys := slices.Sorted(maps.Keys(m))
	if reverse {
		slices.Reverse(keys)
	}
	for _, key := range keys {
		if strings.HasPrefix(key, r.Prefix) && key >= r.From && (r.To == "" || key <= r.To) && len(out) < n {
			out = append(out, fmt.Sprint(key, "=", m[key]))
		}
	}
	return out
}

// standings is a page of two, a member's rank and the size of the ranking.
func (m model) standings(offset int, member uint64) string {
	var all []fsm.Score
	for id := range uint64(members) {
		if points, ok := m[fsm.RankingKey("k", id)]; ok {
			all = append(all, fsm.Score{Member: id, Points: points})
		}
	}
	slices.SortStableFunc(all, func(a, b fsm.Score) int { return cmp.Compare(b.Points, a.Points) })
	rank := 1 + slices.IndexFunc(all, func(s fsm.Score) bool { return s.Member == member })
	return fmt.Sprint(all[min(offset, len(all)):min(offset+2, len(all))], rank, len(all))
}

// actOnRange has a handler read a range, delete a prefix or use the ranking.
func (x *chaos) actOnRange(r *rand.Rand, kv *Txn, s *script) {
	member, n := r.Uint64N(members), r.Int64N(3)+1
	key := fsm.RankingKey("k", member)
	switch r.IntN(12) {
	case 0, 1, 2, 3:
		x.loop(r, kv, s)
	case 4:
		prefix := []string{"k", "k1", fsm.RankingPrefix("k")}[r.IntN(3)]
		_ = kv.Change(fsm.KVChange{Key: prefix, DeletePrefix: true})
		s.wrote(func(m model) { m.deletePrefix(prefix) })
	case 5, 6:
		_ = kv.Add(key, n)
		s.wrote(func(m model) { m[key] += n })
	case 7:
		_ = kv.Put(key, strconv.AppendInt(nil, -n, 10))
		s.wrote(func(m model) { m[key] = -n })
	case 8:
		kv.Delete(key)
		s.wrote(func(m model) { delete(m, key) })
	case 9:
		v, err := kv.Get(key)
		got, _ := number(v)
		s.did(show(got, err == nil), func(m model) string { v, ok := m[key]; return show(v, ok) })
	default:
		g := glance{writes: slices.Clone(s.writes), see: func(m model) string { return m.standings(int(n-1), member) }}
		_ = kv.ViewRanking("k", func(st RankingView) {
			g.told, g.rev = fmt.Sprint(st.Page(int(n-1), 2), st.Rank(member), st.Len()), st.bot.KVRev()
		})
		s.glances = append(s.glances, g)
	}
}

// loop reads part of a range. Time passes between its keys, so that others write meanwhile.
func (x *chaos) loop(r *rand.Rand, kv *Txn, s *script) {
	rg, reverse, n := fsm.KVRange{Prefix: "k"}, r.IntN(2) == 0, 1+r.IntN(6)
	if from := fmt.Sprint("k", r.IntN(x.keys)); r.IntN(2) == 0 && reverse {
		rg.To = from
	} else if r.IntN(2) == 0 && !reverse {
		rg.From = from
	}
	pause := time.Duration(r.IntN(2)) * 2 * time.Millisecond
	var got []string
	for key, v := range kv.Range(rg, reverse) {
		if got = append(got, key+"="+string(v)); len(got) == n {
			break
		}
		time.Sleep(pause)
	}
	s.did(fmt.Sprint(got), func(m model) string { return fmt.Sprint(m.first(n, rg, reverse)) })
}

// wrote notes a write that reads nothing.
func (s *script) wrote(f func(model)) {
	s.writes = append(s.writes, f)
	s.did("", func(m model) string { f(m); return "" })
}

// glance is a read of the ranking's order. It shows the store at one revision, with the handler's writes until then.
type glance struct {
	rev    uint64
	writes []func(model)
	told   string
	see    func(model) string
}

// checkGlances compares the glances with what the store held, by revision.
func (s *script) checkGlances(past map[uint64]model) error {
	for _, g := range s.glances {
		m := maps.Clone(past[g.rev])
		if m == nil {
			return fmt.Errorf("the ranking was read at revision %d, which no earlier commit has left", g.rev)
		}
		for _, write := range g.writes {
			write(m)
		}
		if want := g.see(m); want != g.told {
			return fmt.Errorf("the ranking was told as %s, and was %s", g.told, want)
		}
	}
	return nil
}
