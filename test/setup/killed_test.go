//go:build linux

package setup

import (
	"flag"
	"math/rand/v2"
	"regexp"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/wait"
)

var seed = flag.Uint64("seed", 1, "what the moments of the kills follow from")

// stepLine matches the line with which a step begins. Its group says what the step does, up to the first path: the
// project's folder has another name in each run, until one has saved it.
var stepLine = regexp.MustCompile(`(?m)^\[\d+/\d+\] ([^/\n]*).*\n`)

// killAtEachStep runs a command line again and again, until a run ends by itself. Each step is interrupted twice by
// kill -9: as it begins, and some time after that. A step that is over by then is left to the kills of the next one.
func (s *site) killAtEachStep(line string) {
	s.t.Helper()
	random := rand.New(rand.NewPCG(*seed, 0)) //nolint:gosec // only moments
	kills := map[string]int{}
	for {
		command := s.begin("exec " + line)
		var next string
		must(s.t, wait.Try(runTimeout, func() error {
			for _, step := range stepLine.FindAllStringSubmatch(command.Log(), -1) {
				if kills[step[1]] < 2 {
					next = step[1]
				}
			}
			return wait.That(next != "" || !command.Alive(), "no new step has begun:\n%s", command.Log())
		}))
		if next == "" {
			s.ends(command, 0)
			s.t.Logf("the kills: %v", kills)
			return
		}
		select {
		case <-time.After(time.Duration(kills[next]*random.IntN(1500)) * time.Millisecond):
			_ = command.Kill() // it may just have ended
		case <-command.Done():
			s.ends(command, 0)
		}
		kills[next]++
	}
}

func TestKilledAtEachStepOfAFirstRun(t *testing.T) {
	longForm(t)
	s := newSite(t, 3).withPythonBot()
	s.killAtEachStep(s.firstSetup(three + python))
	s.run(0, "botnode config get | tr -s ' '", "prefer:a", "failback false")
	s.hasNodes("a", "b", "c")
	s.counts()
}

func TestKilledAtEachStepOfAReplacementAndAnUpgrade(t *testing.T) {
	longForm(t)
	s := newSite(t, 4).withPythonBot()
	s.run(0, s.firstSetup(three+python))
	s.counts()
	must(t, s.Servers[0].Wipe())
	s.useVersion(s.versions())
	s.killAtEachStep("botnode setup --yes --upgrade root@a admin@b root@d --remove c")
	s.hasNodes("a", "b", "d")
	s.hasVersion(s.Servers[1], " 9.")
	s.counts()
}

func TestKilledAtEachStepOfARestore(t *testing.T) {
	longForm(t)
	s := newSite(t, 3).withPythonBot()
	s.run(0, s.firstSetup(three+python))
	s.counts()
	s.run(0, "botnode setup")
	s.wipeAll()
	s.killAtEachStep("botnode setup --yes --restore")
	s.hasNodes("a", "b", "c")
	s.counts()
}
