package sim

import (
	"cmp"
	"slices"
	"time"
)

// GuildScore is the score of the pings of one guild.
type GuildScore struct {
	Guild        ID      `json:"guild"`
	Sent         int     `json:"sent"`
	AnsweredOnce int     `json:"answered_once"`
	Unanswered   int     `json:"unanswered"`
	Duplicated   int     `json:"duplicated"`
	MaxMS        float64 `json:"max_ms"` // longest time from a ping to its first answer
	// LongestSilenceMS is the longest time between two first answers.
	LongestSilenceMS float64 `json:"longest_silence_ms"`
}

// Guilds returns the score of each guild that pings were sent to, by id.
func (l *Ledger) Guilds() []GuildScore {
	l.mu.Lock()
	defer l.mu.Unlock()
	scores := map[ID]*GuildScore{}
	answers := map[ID][]time.Time{}
	for i := range l.pings.list {
		x := &l.pings.list[i]
		if x.at.IsZero() {
			continue
		}
		s := scores[x.guild]
		if s == nil {
			s = &GuildScore{Guild: x.guild}
			scores[x.guild] = s
		}
		s.Sent++
		switch x.answers {
		case 0:
			s.Unanswered++
			continue
		case 1:
			s.AnsweredOnce++
		default:
			s.Duplicated++
		}
		s.MaxMS = max(s.MaxMS, millis(x.first.Sub(x.at)))
		answers[x.guild] = append(answers[x.guild], x.first)
	}
	out := make([]GuildScore, 0, len(scores))
	for g, s := range scores {
		times := answers[g]
		slices.SortFunc(times, time.Time.Compare)
		for i := 1; i < len(times); i++ {
			s.LongestSilenceMS = max(s.LongestSilenceMS, millis(times[i].Sub(times[i-1])))
		}
		out = append(out, *s)
	}
	slices.SortFunc(out, func(a, b GuildScore) int { return cmp.Compare(a.Guild, b.Guild) })
	return out
}
