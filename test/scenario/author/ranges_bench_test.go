package author

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
)

// timings collects durations from handlers.
type timings struct {
	mu  sync.Mutex
	all []time.Duration
}

func (s *timings) add(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = append(s.all, d)
}

func (s *timings) report(b *testing.B, name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b.ReportMetric(float64(len(s.all)), name+"-count")
	if len(s.all) > 0 {
		slices.Sort(s.all)
		b.ReportMetric(s.all[len(s.all)/2].Seconds()*1000, name+"-median-ms")
		b.ReportMetric(s.all[len(s.all)-1].Seconds()*1000, name+"-max-ms")
	}
}

// BenchmarkTopTen runs 100 commands in ten seconds on three nodes, beside commands that read the first ten of 100,000
// keys. It reports the time of those reads, and how soon the other commands were answered. Run it with -benchtime 1x.
func BenchmarkTopTen(b *testing.B) {
	for _, perSecond := range []int{0, 3} {
		b.Run(fmt.Sprint(perSecond, " a second"), func(b *testing.B) {
			var reads, others timings
			tb := botnodetest.Start(b, func() *botnode.Bot { return topTenBot(&reads, &others) }, botnodetest.Nodes(3))
			for range 100 {
				tb.Command("fill", nil).Expect("filled")
			}
			tick := time.NewTicker(100 * time.Millisecond)
			defer tick.Stop()
			for i := range 100 {
				<-tick.C
				if i*perSecond%10 < perSecond {
					tb.Command("top", nil)
				}
				tb.Command("other", nil)
			}
			<-time.After(3 * time.Second) // no answer is accepted later
			reads.report(b, "read")
			others.report(b, "answered")
		})
	}
}

func topTenBot(reads, others *timings) *botnode.Bot {
	bot := botnode.New()
	botnode.Slash(bot, "fill", "x", func(i *botnode.Interaction, _ struct{}) error {
		part, err := i.KV().Increment("parts", 1)
		for n := 0; n < 1000 && err == nil; n++ {
			err = i.KV().Put(fmt.Sprintf("top/%03d%03d", part, n), []byte("1234"))
		}
		if err != nil {
			return err
		}
		return i.Announce("filled")
	})
	botnode.Slash(bot, "top", "x", func(i *botnode.Interaction, _ struct{}) error {
		var top []string
		begun := time.Now()
		for key := range i.KV().Range(botnode.Range{Prefix: "top/"}) {
			if top = append(top, key); len(top) == 10 {
				break
			}
		}
		reads.add(time.Since(begun))
		return i.Reply(fmt.Sprint(top))
	})
	botnode.Slash(bot, "other", "x", func(i *botnode.Interaction, _ struct{}) error {
		if _, err := i.KV().Increment("others", 1); err != nil {
			return err
		}
		if err := i.Reply("done"); err != nil {
			return err
		}
		others.add(i.Age())
		return nil
	})
	return bot
}
