package fsm

import (
	"cmp"
	"sort"
	"strconv"
	"strings"
)

// rankingMark separates the name of a ranking (a leaderboard) from a member in a key. Such a key is stored like any
// other, and holds the member's score. The order of the members is derived from the keys, so it is neither in the log
// nor in snapshots.
const rankingMark = "#score/"

// RankingPrefix returns what the keys of a ranking begin with.
func RankingPrefix(name string) string { return name + rankingMark }

// RankingKey returns the key that holds a member's score.
func RankingKey(name string, member uint64) string {
	return RankingPrefix(name) + strconv.FormatUint(member, 10)
}

// splitRankingKey is the inverse of RankingKey.
func splitRankingKey(key string) (name string, member uint64, ok bool) {
	digits := strings.LastIndexByte(key, '/') + 1
	name, ok = strings.CutSuffix(key[:digits], rankingMark)
	if !ok {
		return "", 0, false
	}
	member, err := strconv.ParseUint(key[digits:], 10, 64)
	if err != nil {
		return name, member, false
	}
	leadingZero := key[digits] == '0' && digits != len(key)-1
	return name, member, !leadingZero
}

// Score is a member of a ranking with its points.
type Score struct {
	Member uint64
	Points int64
}

// Compare orders scores as a ranking does: more points first, and among equals the lower member.
func (s Score) Compare(o Score) int {
	return cmp.Or(cmp.Compare(o.Points, s.Points), cmp.Compare(s.Member, o.Member))
}

// ScoreOf returns the ranking and the score that a key with this value stands for, if any.
func ScoreOf(key string, value []byte) (name string, s Score, ok bool) {
	if name, s.Member, ok = splitRankingKey(key); !ok {
		return "", s, false
	}
	var err error
	s.Points, err = strconv.ParseInt(string(value), 10, 64)
	return name, s, err == nil
}

// Ranking is the order of a ranking's members. It is valid only while the state is locked. The zero value is empty.
type Ranking struct {
	scores scoreIndex
	// version is the version of the key with which the index began. A deleted prefix covers all members or none, so
	// this one version tells whether the ranking is deleted.
	version uint64
}

// Ranking returns the ranking of a name.
func (kv *kv) Ranking(name string) Ranking {
	r := kv.rankings[name]
	if len(kv.deletions) > 0 && kv.deleted(RankingPrefix(name), r.version) {
		return Ranking{}
	}
	return r
}

// Len returns the number of members.
func (r Ranking) Len() int {
	if r.scores == nil {
		return 0
	}
	return r.scores.Len()
}

// At returns the score that has i scores before it. i must be below Len.
func (r Ranking) At(i int) Score {
	s, _ := r.scores.GetAt(i)
	return s
}

// Before returns how many scores come before s.
func (r Ranking) Before(s Score) int {
	return sort.Search(r.Len(), func(i int) bool { return r.At(i).Compare(s) >= 0 })
}

// rank adds a new item to its ranking, if it has one.
func (kv *kv) rank(key string, item KVItem) {
	name, s, ok := ScoreOf(key, item.Value)
	if !ok || kv.deleted(key, item.Version) { // a snapshot may have items of a deleted prefix
		return
	}
	r := kv.Ranking(name)
	if r.scores == nil {
		r = Ranking{scores: newScoreIndex(), version: item.Version}
		kv.rankings[name] = r
	}
	r.scores.Set(s)
}

// unrank takes a removed item out of its ranking, if it has one.
func (kv *kv) unrank(key string, item KVItem) {
	name, s, ok := ScoreOf(key, item.Value)
	if !ok {
		return
	}
	r := kv.Ranking(name)
	if r.scores != nil && !kv.deleted(key, item.Version) {
		r.scores.Delete(s)
	}
	if r.Len() == 0 {
		delete(kv.rankings, name)
	}
}
