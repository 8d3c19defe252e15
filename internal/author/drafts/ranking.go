package drafts

import (
	"slices"
	"strings"

	"github.com/botnode/botnode/fsm"
)

// RankingView is a committed ranking with a handler's own writes. It is valid only while the state is locked.
type RankingView struct {
	bot  *fsm.Bot
	name string
	base fsm.Ranking
	gone []fsm.Score // scores of base that the handler has replaced or removed, in order
	own  []fsm.Score // the handler's scores, in order
}

// CommittedRanking returns a ranking as the state has it.
func CommittedRanking(b *fsm.Bot, name string) RankingView {
	return RankingView{bot: b, name: name, base: b.Ranking(name)}
}

// ViewRanking calls f with a ranking. The commit doesn't depend on what f reads. Any addition may change the order, so
// readers of a busy ranking would otherwise never commit, or would hold up every handler that adds to it.
func (t *Txn) ViewRanking(name string, f func(RankingView)) error {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	if !t.running {
		return errReturned
	}
	t.d.state(func(b *fsm.Bot) { f(t.rankingView(b, name)) })
	return nil
}

func (t *Txn) rankingView(b *fsm.Bot, name string) RankingView {
	s := CommittedRanking(b, name)
	prefix := fsm.RankingPrefix(name)
	cleared := t.deletesPrefixOf(prefix)
	if cleared {
		s.base = fsm.Ranking{}
	}
	for key := range t.writes {
		if !strings.HasPrefix(key, prefix) {
			continue
		}
		was, _ := itemOf(b, key)
		if of, score, ok := fsm.ScoreOf(key, was.value); ok && of == name && !cleared {
			s.gone = append(s.gone, score)
		}
		if of, score, ok := fsm.ScoreOf(key, t.effect(key, was).value); ok && of == name {
			s.own = append(s.own, score)
		}
	}
	slices.SortFunc(s.gone, fsm.Score.Compare)
	slices.SortFunc(s.own, fsm.Score.Compare)
	return s
}

// Len returns the number of members.
func (s RankingView) Len() int { return s.base.Len() - len(s.gone) + len(s.own) }

// Rank returns a member's rank, counted from 1, or 0 if it has no score.
func (s RankingView) Rank(member uint64) int {
	if i := slices.IndexFunc(s.own, func(o fsm.Score) bool { return o.Member == member }); i >= 0 {
		return s.before(s.own[i], s.base.Before(s.own[i])) + 1
	}
	key := fsm.RankingKey(s.name, member)
	item, _ := s.bot.KVGet(key)
	_, score, ok := fsm.ScoreOf(key, item.Value)
	if !ok || s.base.Len() == 0 || s.replaced(score) {
		return 0
	}
	return s.before(score, s.base.Before(score)) + 1
}

// Page returns up to limit scores after the first offset. Neither may be negative.
func (s RankingView) Page(offset, limit int) []fsm.Score {
	page := make([]fsm.Score, max(0, min(limit, s.Len()-offset)))
	if len(page) == 0 {
		return nil
	}
	fill := func(score fsm.Score, inBase int) {
		if i := s.before(score, inBase) - offset; i >= 0 && i < len(page) {
			page[i] = score
		}
	}
	// The handler's writes shift a committed score by at most one position each, so only this window can matter.
	for i := max(0, offset-len(s.own)); i < min(s.base.Len(), offset+len(page)+len(s.gone)); i++ {
		if score := s.base.At(i); !s.replaced(score) {
			fill(score, i)
		}
	}
	for _, score := range s.own {
		fill(score, s.base.Before(score))
	}
	return page
}

// before returns how many scores of the view come before score. inBase is how many scores of s.base do.
func (s RankingView) before(score fsm.Score, inBase int) int {
	gone, _ := slices.BinarySearchFunc(s.gone, score, fsm.Score.Compare)
	own, _ := slices.BinarySearchFunc(s.own, score, fsm.Score.Compare)
	return inBase - gone + own
}

func (s RankingView) replaced(score fsm.Score) bool {
	_, found := slices.BinarySearchFunc(s.gone, score, fsm.Score.Compare)
	return found
}
