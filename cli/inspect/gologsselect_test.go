package inspect

import (
	"iter"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/botnode/botnode/admin/api"
)

// The selection is compared with its definition, for which all lines are in memory.
func TestSelectLines(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		q := api.LogsQuery{Last: random.IntN(5), Before: random.IntN(3), After: random.IntN(3)}
		var hosts [3][]numberedLine
		var all, matches []numberedLine
		for at := range random.Int64N(40) {
			host := random.IntN(len(hosts))
			text := api.LogLine{AtMS: at, Node: "abc"[host : host+1], Context: random.IntN(4) > 0}
			line := numberedLine{text, len(hosts[host])}
			hosts[host] = append(hosts[host], line)
			all = append(all, line)
			if !line.Context {
				matches = append(matches, line)
			}
		}
		var sources []iter.Seq[numberedLine]
		for _, lines := range hosts {
			if q.Last > 0 {
				slices.Reverse(lines)
				matches = matches[max(len(matches)-q.Last, 0):]
			}
			sources = append(sources, slices.Values(lines))
		}
		var got, want []int64
		for _, line := range all {
			if slices.ContainsFunc(matches, func(m numberedLine) bool {
				return m.Node == line.Node && m.number-q.Before <= line.number && line.number <= m.number+q.After
			}) {
				want = append(want, line.AtMS)
			}
		}
		for line := range selectLines(sources, &q) {
			got = append(got, line.AtMS)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("%+v: got %v, want %v", q, got, want)
		}
	}
}
