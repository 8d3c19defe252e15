package botlog

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/storage/recordfile"
)

// grep picks lines as that program does, and puts -- before each group.
func grep(lines []string, before, after int) (out []string) {
	previous := -2
	for i, text := range lines {
		near := lines[max(i-after, 0):min(i+before+1, len(lines))]
		if !slices.ContainsFunc(near, func(text string) bool { return strings.HasPrefix(text, "match") }) {
			continue
		}
		if previous != i-1 {
			out = append(out, "--")
		}
		out = append(out, text)
		previous = i
	}
	return out
}

// A reader who follows gets the same lines wherever pages and segments end.
func TestContextIsThatOfGrep(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		o := optionsOf(new(recordfile.Memory))
		s := Open(o)
		q := Query{Bot: "bot", Grep: "^match", LinesBefore: random.IntN(4), LinesAfter: random.IntN(4)}
		if !q.HasContext() {
			continue
		}
		var all, got []string
		for i := range 60 {
			all = append(all, fmt.Sprint([]string{"match", "a", "b", "c", "d", "e"}[random.IntN(6)], i))
			add(s, all[i])
			s.Add(Line{Bot: "other", Text: "match"}, Line{Bot: "bot", Event: 7, Text: "match"})
			if random.IntN(3) == 0 { // begins a segment
				s.Close()
				s = Open(o)
			}
			if random.IntN(3) > 0 && i < 59 {
				continue
			}
			for more := true; more; {
				res, _ := s.Search(t.Context(), q)
				got = append(got, grouped(res.Lines)...)
				q.After = res.Through
				more = res.More
			}
		}
		want(t, got, grep(all, q.LinesBefore, q.LinesAfter)...)
	}
}

func grouped(lines []Line) (texts []string) {
	for _, l := range lines {
		texts = append(texts, grouped(l.Leading)...)
		if l.BeginsGroup {
			texts = append(texts, "--")
		}
		texts = append(texts, l.Text)
	}
	return texts
}
