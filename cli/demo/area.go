package demo

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/base/pause"
)

// animate redraws the live area, the chart below the demo's timeline, ten times a second until stop is called.
func (s *show) animate() (stop func()) {
	if !s.screen.live {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { pause.Every(ctx, bucket, func(time.Time) { s.screen.refresh() }) })
	return func() {
		cancel()
		wg.Wait()
	}
}

// area returns the lines of the live area: the sparkline so far, and the counts of pings and answers.
func (s *show) area() []string {
	sum := s.srv.Ledger().Summary()
	lines := append([]string{""}, s.sparkline()...)
	return append(lines, fmt.Sprintf(
		"  sent %d   answered once %d   in flight %d   duplicated %d   typical answer %.1f ms",
		sum.Sent, sum.AnsweredOnce, len(sum.Unanswered), len(sum.Duplicated), sum.P50MS))
}

// sparkline draws the answers of the whole load, with its marks.
func (s *show) sparkline() []string {
	s.mu.Lock()
	marks := slices.Clone(s.marks)
	s.mu.Unlock()
	until := time.Now()
	if !s.res.load.to.IsZero() {
		until = s.res.load.to
	}
	// Leave out the current, partial bucket: it would look like a dip.
	n := min(int(until.Sub(s.res.load.from)/bucket), chartWidth)
	return chart(s.screen.p, "answers per 100 ms", perShard(s.answers(), s.res.load.from, bucket, n),
		axis(marks, s.res.load.from, bucket, chartWidth))
}

// closeUp draws the time around the kill, at four times the resolution.
func (s *show) closeUp() []string {
	const before = 20
	from := s.res.kill.window.from.Add(-before * zoom)
	return chart(s.screen.p, "close-up of the kill: answers per 25 ms", perShard(s.answers(), from, zoom, chartWidth),
		axis([]mark{{s.res.kill.window.from, "kill -9 " + s.res.kill.node}}, from, zoom, chartWidth))
}

// series is one row of a chart.
type series struct {
	name   string
	counts []int
	par    float64 // a bucket's count when every ping is answered at once
}

// perShard counts the answers in n buckets of length step. The first row counts all answers, and each further row the
// answers of one shard. Every shard gets the same share of the load.
func perShard(list []answer, from time.Time, step time.Duration, n int) []series {
	par := rate * step.Seconds()
	rows := []series{{"all", bucketed(list, from, step, n), par}}
	for id := range shards {
		own := slices.DeleteFunc(slices.Clone(list), func(a answer) bool { return a.shard != id })
		rows = append(rows, series{"shard " + strconv.Itoa(id), bucketed(own, from, step, n), par / shards})
	}
	return rows
}

// The widths of a row's name and of its sparkline. With the indentation, a chart fits into 100 columns.
const (
	nameWidth  = 9
	chartWidth = 88
)

// chart draws sparklines between a title and their axis.
func chart(p palette, title string, rows []series, axis []string) []string {
	legend := fmt.Sprintf("   %c none   %c all pings answered", none, levels[parLevel-1])
	out := []string{"  " + p.bold(title) + p.dim(legend)}
	for _, r := range rows {
		out = append(out, "  "+p.dim(pad(r.name, nameWidth))+paintSpark(p, spark(r.counts, r.par)))
	}
	for _, l := range axis {
		out = append(out, "  "+pad("", nameWidth)+p.dim(l))
	}
	return out
}

// answers reads the simulator's ledger.
func (s *show) answers() []answer {
	shardOf := make(map[sim.ID]int)
	for _, g := range s.srv.GuildIDs() {
		for _, c := range s.srv.TextChannels(g) {
			shardOf[c] = int(uint64(g) >> 22 % shards) // topics/gateway, "Sharding"
		}
	}
	return firstAnswers(s.srv.Ledger().Posted(), shardOf)
}
