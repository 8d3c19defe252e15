//go:build workers && linux

package workers

import (
	"fmt"
	"slices"
	"sync"
	"testing"
)

// story is a restart of the bank, and what its users do meanwhile. -stops selects stories by their names.
type story struct {
	name string
	play func(*bank)
	long bool // the short form leaves it out
}

// The last story leaves menus open, which would delay the deploy of a later one.
var stories = []story{
	{name: killWorker.name, play: func(b *bank) { b.backlog((*bank).slash, b.killProcess) }},
	{name: deploy.name, play: func(b *bank) { b.backlog((*bank).slash, b.deployIdleBot) }},
	{name: killAll.name, play: (*bank).backlogOfMessages},
	{name: "catch-up", play: (*bank).catchUp, long: true},
	{name: "busy-deploy", play: (*bank).busyDeploy},
}

// TestNoWorseWithADatabase takes bots that load their database at the start, and that read, await and save, through
// restarts with the default flags. What users were told must be what is stored.
//
// The bots mostly wait, so two of them share one place among the parallel tests. The short form has only the first
// two, which have the style that is common in their library.
func TestNoWorseWithADatabase(t *testing.T) {
	t.Parallel()
	useRateLimits(t)
	variant := func(lib library, work string) subtest {
		return subtest{lib.name + "-" + work, func(t *testing.T) {
			compareBanks(t, withProgram(lib.command(t), "bank"), work)
		}}
	}
	sideBySide(t, variant(discordJS, unawaited), variant(discordPy, awaited))
	if !testing.Short() {
		sideBySide(t, variant(discordJS, awaited), variant(discordPy, unawaited))
	}
}

func compareBanks(t *testing.T, command []string, work string) {
	var plain, botnode []harm
	sideBySide(t,
		subtest{"plain", func(t *testing.T) { newBank(t, command, work, false).playStories(&plain) }},
		subtest{"botnode", func(t *testing.T) { newBank(t, command, work, true).playStories(&botnode) }},
	)
	for _, h := range botnode {
		figure := fmt.Sprintf("%s: %d under botnode", h.what, h.count)
		if i := slices.IndexFunc(plain, func(p harm) bool { return p.what == h.what }); i >= 0 {
			figure += fmt.Sprintf(", %d under a plain supervisor", plain[i].count)
		}
		t.Log("FIGURE " + figure)
	}
}

// playStories appends the harms of each story when it is over, so they are kept if a later one ends the test. Under
// botnode, a harm fails the subtest that has the cluster, since only then are the logs of the nodes and the bot kept.
func (b *bank) playStories(harms *[]harm) {
	for _, s := range stories {
		if !isChosen(s.name) || s.long && testing.Short() {
			continue
		}
		errorsBefore := len(b.records("error"))
		b.harms = nil
		s.play(b)
		b.count("errors of the bot", len(b.records("error"))-errorsBefore)
		for _, h := range b.harms {
			*harms = append(*harms, harm{s.name + ", " + h.what, h.count})
			if b.node != nil && h.count != 0 {
				b.T.Errorf("%s, %s: %d", s.name, h.what, h.count)
			}
		}
	}
}

type subtest struct {
	name string
	run  func(*testing.T)
}

// sideBySide runs subtests at the same time, whatever -parallel says. In the long form they take turns,
// since four busy bots on two cores would miss Discord's three seconds.
func sideBySide(t *testing.T, subtests ...subtest) {
	var wg sync.WaitGroup
	for _, s := range subtests {
		wg.Go(func() { t.Run(s.name, s.run) })
		if !testing.Short() {
			wg.Wait()
		}
	}
	wg.Wait()
}
