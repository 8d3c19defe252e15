//go:build linux

package manual

import (
	"os"
	"strings"
	"testing"
)

// cutGrowing returns the section whose lines have an order, if the page has it, and the rest of the page.
func cutGrowing(page string) (section, rest string) {
	before, section, _ := strings.Cut(page, "\n## Grow to three machines\n")
	section, after, _ := strings.Cut(section, "\n## ")
	return section, before + after
}

// TestGrowing takes README's one node to three machines by the lines of the page, in their order.
func TestGrowing(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/grow.md")
	must(t, err)
	section, _ := cutGrowing(string(page))
	steps := blocks(strings.ReplaceAll(section, "10.0.0.", "10.177.0."))
	if len(steps) != 4 {
		t.Fatalf("the page has %d blocks of lines", len(steps))
	}
	m := newMachines(t, false)
	first := m.all[0]
	first.write("token", m.sim.Token())
	first.env = append(first.env, "BOTNODE_TOKEN="+m.sim.Token())
	first.line = "botnode start --bootstrap"
	first.start()
	first.must("botnode wait --for ready")
	first.must("botnode kv put greetings 41")
	m.ping()
	cluster, sessions := clusterOf(t, first), len(m.sim.Ledger().Sessions())

	first.stop()
	m.say() // Discord replays it
	first.line = steps[0][0]
	first.start()
	for _, line := range steps[1] {
		first.must(line)
	}
	for i, a := range m.all[1:] {
		first.copyFile("join-token", a)
		a.line = steps[2][i]
		a.start()
	}
	last := m.all[2]
	last.must(steps[3][0])

	first.kill()
	for range 4 {
		m.ping()
	}
	m.answeredOnce()
	if got := last.must("botnode kv get greetings"); !strings.Contains(got, "41") {
		t.Errorf("the store has %q", got)
	}
	if now, n := clusterOf(t, last), len(m.sim.Ledger().Sessions()); now != cluster || n != sessions {
		t.Errorf("cluster %s with %d sessions, after %s with %d", now, n, cluster, sessions)
	}
}
