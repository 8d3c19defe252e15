//go:build linux

package manual

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

var seedFlag = flag.Uint64("seed", 0, "what the lines' order and the faults follow from; 0 for any, or 1 with -short")

func seeded(t *testing.T) *rand.Rand {
	seed := *seedFlag
	if seed == 0 && testing.Short() {
		seed = 1
	} else if seed == 0 {
		seed = uint64(time.Now().UnixNano()) % 1e6
	}
	t.Logf("-seed %d", seed)
	return rand.New(rand.NewPCG(seed, 0)) //nolint:gosec // an order of lines
}

// byHand are the lines of a cluster whose nodes share a machine, and of a second one beside it.
var byHand = regexp.MustCompile(`^\./|127\.0\.0\.1:7[12]0|with-state|shard1\.json|anna/|joe/`)

// linesOf returns the lines that are run on three machines, or on one.
func linesOf(t *testing.T, shared bool) (lines []string) {
	t.Helper()
	for _, c := range pages(t) {
		if _, not := notHere[c.key()]; !not && byHand.MatchString(c.text) == shared {
			lines = append(lines, c.text)
		}
	}
	return lines
}

// take returns the lines that match, and the others.
func take(lines []string, what *regexp.Regexp) (have, others []string) {
	for _, line := range lines {
		if what.MatchString(line) {
			have = append(have, line)
		} else {
			others = append(others, line)
		}
	}
	return have, others
}

// TestEveryLine runs the lines of all pages on three machines, in any order.
func TestEveryLine(t *testing.T) {
	t.Parallel()
	m := newMachines(t, false)
	s := &site{machines: m, r: seeded(t), lines: linesOf(t, false), starts: map[*machine][]string{}, secret: []string{m.sim.Token()}}
	starts, _ := take(s.lines, startsNode)
	kept := starts[slices.IndexFunc(starts, func(line string) bool { return strings.Contains(line, "--cluster-addr 10.0.0.1:") })]
	s.here = func(a *machine, line string) string {
		other := m.all[s.r.IntN(3)]
		for other == a {
			other = m.all[s.r.IntN(3)]
		}
		return strings.NewReplacer("http://127.0.0.1:PORT", m.sim.URL(), "10.0.0.", "10.177.0.", " /var/", " "+a.home+"/var/", "=...", "="+m.sim.Token(),
			" ID", " "+other.id, " DIR", " "+filepath.Join(a.home, "var/lib/botnode"), " PEER", " "+other.cluster, "restore --key-file", "restore --yes --key-file").Replace(line)
	}
	s.connect = func(shard int) { m.all[0].run(fmt.Sprintf("botnode shard connect %d", shard)) }
	_, flags, _ := strings.Cut(kept, " start ")
	later := map[*machine][]string{} // a bot's first start decides on its shards: those of the page are another cluster's
	for _, a := range m.all {
		a.env = append(a.env, "STATE_DIRECTORY="+filepath.Join(a.home, "var/lib/botnode"))
		for _, line := range starts {
			to := s.starts
			if strings.Contains(line, "--shards ") {
				to = later
			}
			line = strings.Replace(strings.Replace(line, "--id joe ", "--id "+a.id+" ", 1), "...", flags, 1)
			to[a] = append(to[a], own(a, s.here(a, line)))
		}
	}
	s.bring = func(idle, member *machine) bool {
		_, ok := member.run("botnode join-token create --out join-token")
		if ok {
			member.copyFile("join-token", idle)
		}
		return ok
	}
	s.begin()
	for a, lines := range later {
		s.starts[a] = append(s.starts[a], lines...)
	}
	s.rounds(*roundsFlag)
	s.loseMajority()
	s.keepsSecrets()
}

// loseMajority has two machines lose their disks at once, and makes a cluster of the third.
func (s *site) loseMajority() {
	s.t.Helper()
	left := s.all[s.r.IntN(3)]
	for _, a := range s.all {
		if a != left {
			a.loseDisk()
		}
	}
	left.stop()
	recovers, _ := take(s.lines, regexp.MustCompile(` recover .*DIR( +#.*)?$`))
	s.once(left, strings.Replace(recovers[0], " recover ", " recover --yes ", 1))
	left.start()
	wait.For(s.t, "the recovered cluster has a leader", func() error {
		st, err := s.status(left)
		if err == nil && (st.Leader == nil || st.ClusterID == s.id) {
			err = fmt.Errorf("cluster %s, leader %v", st.ClusterID, st.Leader)
		}
		if err == nil {
			s.id = st.ClusterID
		}
		return err
	})
	for _, a := range s.all {
		if a != left {
			s.startAgain(a)
		}
	}
	s.settle()
}

// own is the line that a machine keeps, with its own address in place of the first one's.
func own(a *machine, line string) string {
	return strings.Replace(strings.ReplaceAll(line, "10.0.0.", "10.177.0."), "--cluster-addr 10.177.0.1:7101", "--cluster-addr "+a.cluster, 1)
}

// begin makes the cluster by the lines of the pages.
func (s *site) begin() {
	s.t.Helper()
	first := s.all[0]
	for _, a := range s.all {
		a.write("token", s.sim.Token())
		s.startAgain(a)
	}
	first.awaitAPI()
	for _, line := range []string{"botnode init", "botnode bot-token set --file token", "botnode join-token create --out join-token", "botnode admin-token create ops --rights admin --out ops-token"} {
		first.must(line)
	}
	for _, a := range s.all {
		s.handOut(a)
		a.profile = []string{"export BOTNODE_ADMIN_TOKEN_FILE=ops-token"}
		if a != first {
			first.copyFile("join-token", a)
		}
	}
	s.formed()
}

// formed waits for the cluster, and notes its id.
func (s *site) formed() {
	s.t.Helper()
	st, err := s.status(s.all[0])
	must(s.t, err)
	s.id = st.ClusterID
	s.settle()
}

// TestEveryLineOfOneMachine runs the lines that have three nodes on one machine, and a second
// cluster beside them.
func TestEveryLineOfOneMachine(t *testing.T) {
	t.Parallel()
	m := newMachines(t, true)
	s := &site{machines: m, r: seeded(t), lines: linesOf(t, true), starts: map[*machine][]string{}, secret: []string{m.sim.Token()}}
	first := m.all[0]
	for _, name := range []string{"botnode", "mybot"} {
		must(t, os.Symlink(testcluster.Self, filepath.Join(first.home, name)))
	}
	starts, _ := take(s.lines, startsNode)
	anna := *first
	anna.id, anna.disk, anna.log = "anna", filepath.Join(first.home, "anna"), filepath.Join(filepath.Dir(first.home), "anna.log")
	anna.cluster, anna.http, anna.env = "127.0.0.1:7104", "127.0.0.1:7204", slices.Clone(first.env)
	s.beside = &anna
	t.Cleanup(anna.end)
	for _, a := range append([]*machine{s.beside}, m.all...) {
		a.env = append(a.env, "BOTNODE_TOKEN="+m.sim.Token(), "BOTNODE_HTTP=http://"+a.http)
		own, _ := take(starts, regexp.MustCompile("--id "+a.id+" "))
		_, flags, _ := strings.Cut(strings.TrimSuffix(own[0], "&"), "--id "+a.id)
		for _, line := range own {
			s.starts[a] = append(s.starts[a], strings.Replace(strings.TrimSuffix(line, "&"), "...", flags, 1))
		}
	}
	s.here = func(_ *machine, line string) string { return line }
	s.connect = func(shard int) {
		if st, err := s.status(s.beside); err == nil && slices.ContainsFunc(st.Shards, func(x api.Shard) bool { return x.ID == shard && x.State != "manual" }) {
			first.run(fmt.Sprintf("botnode shard disconnect %d --with-state --http http://127.0.0.1:7204 | botnode shard connect %[1]d --resume -", shard))
			return
		}
		first.run(fmt.Sprintf("botnode shard connect %d", shard))
	}
	s.bring = func(idle, member *machine) bool {
		_, ok := idle.run("botnode join " + member.cluster)
		return ok
	}
	for _, a := range m.all {
		s.startAgain(a)
	}
	first.awaitAPI()
	for _, a := range m.all[1:] {
		a.awaitAPI()
		a.must("botnode join " + first.cluster)
	}
	s.formed()
	s.starts[s.beside], _ = take(starts, regexp.MustCompile("--id anna "))
	s.startAgain(s.beside)
	s.rounds(*roundsFlag)
	s.keepsSecrets()
}
