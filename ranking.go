package botnode

import (
	"fmt"

	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/drafts"
)

// Ranking is a leaderboard in the store: members with scores, the highest first. Among equal scores the lower id comes
// first, so no two members share a rank. Scores may be zero or negative.
//
// Add, Set, Remove and Clear read nothing, and never conflict. Score is a read like [KV.Get]. Rank, Top, Page and Len
// show what is committed at the moment of the call, together with the handler's own writes. The handler doesn't run
// again if the order changes later, so these four neither wait for writers nor block them.
type Ranking struct {
	store rankingStore
	name  string
}

// Ranked is a member's position in a [Ranking].
type Ranked struct {
	Rank  int // 1 for the first
	ID    snowflake.ID
	Score int64
}

// rankingStore is a KV or a Store.
type rankingStore interface {
	Updater
	Add(key string, delta int64) error
	DeletePrefix(prefix string) error
	viewRanking(name string, f func(drafts.RankingView)) error
}

// Ranking returns the ranking of a name, which is empty at first. The name is the prefix of its keys, so
// [KV.DeletePrefix] of "guild/1/" removes the ranking "guild/1/xp".
func (kv *KV) Ranking(name string) Ranking { return Ranking{kv, name} }

// Ranking returns the ranking of a name: see [KV.Ranking].
func (s *Store) Ranking(name string) Ranking { return Ranking{s, name} }

func (kv *KV) viewRanking(name string, f func(drafts.RankingView)) error {
	if err := kv.bot.checkKey(name); err != nil {
		return err
	}
	return kv.txn.ViewRanking(name, f)
}

func (s *Store) viewRanking(name string, f func(drafts.RankingView)) error {
	if err := s.bot.checkKey(name); err != nil {
		return err
	}
	return s.read(func(b *fsm.Bot) { f(drafts.CommittedRanking(b, name)) })
}

func (r Ranking) key(member snowflake.ID) string { return fsm.RankingKey(r.name, uint64(member)) }

// Add adds to a member's score. A new member begins at 0. Adding 0 does nothing.
func (r Ranking) Add(member snowflake.ID, delta int64) error {
	return r.store.Add(r.key(member), delta)
}

// Set replaces a member's score.
func (r Ranking) Set(member snowflake.ID, score int64) error {
	return Put(r.store, r.key(member), score)
}

// Remove takes a member out of the ranking. A missing member is not an error.
func (r Ranking) Remove(member snowflake.ID) error {
	return r.store.change(fsm.KVChange{Key: r.key(member), Delete: true})
}

// Clear removes all members.
func (r Ranking) Clear() error { return r.store.DeletePrefix(fsm.RankingPrefix(r.name)) }

// Score returns a member's score, or 0 if it has none. A handler runs again if somebody else changes it meanwhile.
func (r Ranking) Score(member snowflake.ID) (int64, error) { return Get[int64](r.store, r.key(member)) }

// Rank returns a member's position, counted from 1, or 0 if it has no score.
func (r Ranking) Rank(member snowflake.ID) (rank int, err error) {
	err = r.store.viewRanking(r.name, func(s drafts.RankingView) { rank = s.Rank(uint64(member)) })
	return rank, err
}

// Len returns the number of members.
func (r Ranking) Len() (n int, err error) {
	err = r.store.viewRanking(r.name, func(s drafts.RankingView) { n = s.Len() })
	return n, err
}

// Top returns the first n members, or all if there are fewer.
func (r Ranking) Top(n int) ([]Ranked, error) { return r.Page(0, n) }

// Page returns up to limit members after the first offset: Page(20, 10) has the ranks 21 to 30.
func (r Ranking) Page(offset, limit int) (page []Ranked, err error) {
	if offset < 0 || limit < 0 {
		return nil, fmt.Errorf("botnode: ranking %q: offset %d and limit %d must not be negative",
			r.name, offset, limit)
	}
	err = r.store.viewRanking(r.name, func(s drafts.RankingView) {
		for i, score := range s.Page(offset, limit) {
			page = append(page, Ranked{Rank: offset + i + 1, ID: snowflake.ID(score.Member), Score: score.Points})
		}
	})
	return page, err
}
