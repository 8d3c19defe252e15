package protocol

import (
	"math/rand/v2"
	"testing"

	"github.com/botnode/botnode/fsm"
)

func runs(failed, ended uint64) fsm.Runs { return fsm.Runs{Ended: ended, Failed: failed} }

func TestJudgeRuns(t *testing.T) {
	none := fsm.Runs{}
	for name, c := range map[string]struct {
		own, earlier, others fsm.Runs
		fails                bool
	}{
		"no events":                   {none, none, none, false},
		"one user tries four times":   {runs(4, 4), runs(0, 900), runs(0, 900), false},
		"five new failures":           {runs(5, 900), runs(0, 900), runs(0, 900), true},
		"failures of unfinished runs": {runs(5, 0), none, none, true},
		"guilds that always fail":     {runs(300, 900), runs(30, 100), runs(0, 900), false},
		"a service is down for all":   {runs(800, 900), runs(0, 900), runs(450, 900), false},
		"just below the limit":        {runs(234, 1000), runs(100, 1000), none, false},
		"at the limit":                {runs(235, 1000), runs(100, 1000), none, true},
		"more failures than ends":     {runs(20, 20), runs(9, 1), none, false},
	} {
		if why := judgeRuns(c.own, c.earlier, c.others); (why != "") != c.fails {
			t.Errorf("%s: %q", name, why)
		}
	}
}

// simulateCanaries returns how many of 1000 canaries fail. Like a real one, each is judged after every event. Three
// other parts get as many events as it does.
func simulateCanaries(oldRate, newRate float64, earlierEvents, events int) (failed int) {
	r := rand.New(rand.NewPCG(1, 2))
	add := func(counts *fsm.Runs, events int, rate float64) {
		for range events {
			counts.Ended++
			if r.Float64() < rate {
				counts.Failed++
			}
		}
	}
	for range 1000 {
		var own, earlier, others fsm.Runs
		add(&earlier, earlierEvents, oldRate)
		for range events {
			add(&own, 1, newRate)
			add(&others, 3, oldRate)
			if judgeRuns(own, earlier, others) != "" {
				failed++
				break
			}
		}
	}
	return failed
}

func TestGoodReleasesPassTheCanary(t *testing.T) {
	for _, rate := range []float64{0.002, 0.02, 0.3, 0.9} {
		for _, earlierEvents := range []int{0, 1000} {
			if failed := simulateCanaries(rate, rate, earlierEvents, 500); failed > 5 {
				t.Errorf("at a rate of %v, after %d events: %d good releases of 1000 fail", rate, earlierEvents, failed)
			}
		}
	}
}

func TestOneBrokenCommandOfThreeFailsTheCanary(t *testing.T) {
	for _, rate := range []float64{0, 0.01, 0.03} {
		if failed := simulateCanaries(rate, rate+(1-rate)/3, 1000, 100); failed < 990 {
			t.Errorf("at a rate of %v: only %d bad releases of 1000 fail", rate, failed)
		}
	}
}
