//go:build unix

package integration

import (
	"context"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/network/freeport"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// walk runs the walkthrough of docs/grow.md. Its commands are run as they are
// printed, but that a node's window is a process of the test, and that the
// page's ports are others. GOFLAGS keeps the program out of the checkout.
type walk struct {
	*cluster
	beside *testcluster.Cluster // the page's second cluster
	dir    string
	addrs  map[string]string // of the page, and what they are here
	said   string            // what the last section has printed
}

// part is a section of the page with its commands.
type part struct {
	title    string
	commands []string
}

// parts reads what a page has under a heading, first its own text and then each subsection. Commands are the lines
// that are indented by four.
func parts(t *testing.T, page, heading string) (all []part) {
	t.Helper()
	doc, err := os.ReadFile(filepath.Join("..", "..", "docs", page))
	must(t, err)
	_, text, found := strings.Cut(string(doc), "\n## "+heading+"\n")
	if !found {
		t.Fatalf("%s has no heading %q", page, heading)
	}
	text, _, _ = strings.Cut(text, "\n## ")
	for section := range strings.SplitSeq(text, "\n### ") {
		title, body, _ := strings.Cut(section, "\n")
		p := part{title: title}
		for line := range strings.Lines(body) {
			if command, ok := strings.CutPrefix(line, "    "); ok {
				p.commands = append(p.commands, strings.TrimSpace(command))
			}
		}
		all = append(all, p)
	}
	return all
}

// loopbackStarts returns the three start commands of docs/cluster.md, changed as the walkthrough says.
func loopbackStarts(t *testing.T, flags string) (starts []string) {
	t.Helper()
	change := strings.NewReplacer("botnode ", "./mybot ", "--builtin ping", flags)
	for _, command := range parts(t, "cluster.md", "Three nodes on one machine")[0].commands {
		if strings.HasPrefix(command, "botnode start ") {
			starts = append(starts, change.Replace(strings.Join(strings.Fields(command), " ")))
		}
	}
	if len(starts) != 3 {
		t.Fatalf("want three start commands, got %q", starts)
	}
	return starts
}

var (
	pageAddr = regexp.MustCompile(`127\.0\.0\.1:\d+`)
	startsID = regexp.MustCompile(`^\./mybot start --id (\S+) --data-dir (\S+) --cluster-addr (\S+) --http-addr (\S+)`)
)

// here replaces the addresses of the page.
func (w *walk) here(command string) string {
	return pageAddr.ReplaceAllStringFunc(command, func(addr string) string {
		if w.addrs[addr] == "" {
			free, err := freeport.Addr()
			w.Must(err)
			w.addrs[addr] = free
		}
		return w.addrs[addr]
	})
}

// run runs a section's commands, one after the other.
func (w *walk) run(p part) {
	w.T.Helper()
	w.said = ""
	for _, command := range p.commands {
		printed := command
		command = w.here(command)
		if m := startsID.FindStringSubmatch(command); m != nil {
			w.window(command, m)
			continue
		}
		dir := w.dir
		if strings.HasPrefix(command, "go build ") { // where the module is
			dir = filepath.Join("..", "..")
		}
		ctx, cancel := context.WithTimeout(w.T.Context(), 2*time.Minute)
		sh := exec.CommandContext(ctx, "/bin/sh", "-e", "-c", command)
		sh.Dir, sh.Env = dir, append(os.Environ(), w.env()...)
		sh.Env = append(sh.Env, "GOFLAGS="+os.Getenv("GOFLAGS")+" -o="+w.dir)
		out, err := sh.CombinedOutput()
		cancel()
		if err != nil {
			w.T.Fatalf("## %s\n%s: %v\n%s", p.title, printed, err, out)
		}
		w.said += string(out)
	}
}

// env is what the page has its reader set, and the node that is spoken to where
// a command doesn't say.
func (w *walk) env() []string {
	return []string{
		"BOTNODE_TOKEN=" + w.Token, "BOTNODE_DISCORD_API=" + w.Sim.APIURL(),
		"BOTNODE_HTTP=" + w.here("http://127.0.0.1:7201"),
	}
}

// window starts a node by its command line: the shell becomes the node.
func (w *walk) window(command string, m []string) {
	w.T.Helper()
	c := w.Cluster
	if m[1] == "anna" {
		c = w.beside
	}
	n := &testcluster.Node{ID: m[1], LogFile: filepath.Join(w.dir, m[1]+".log"), Addr: m[3], HTTP: m[4]}
	proc, err := testproc.Start(testproc.Options{
		Path: "/bin/sh", Args: []string{"-c", "exec " + command}, Env: w.env(), Dir: w.dir, Log: n.LogFile,
	})
	w.Must(err)
	n.Proc, c.Nodes[n.ID] = proc, n
	c.WaitServing(n.ID)
}

// told waits until the notes of the page's program say why each shard is where
// it is.
func (w *walk) told(want string) {
	w.T.Helper()
	wait.For(w.T, "the notes say "+want, func() error {
		notes := w.OK(w.Alive()[0], "kv", "list", "--prefix", "starts/")
		return wait.That(strings.Count(notes, want) == 2, "%s", notes)
	})
}

// counted asserts that metrics and logs of the nodes tell how joe's two shards
// came to them.
func (w *walk) counted(why string) {
	w.T.Helper()
	metrics, logs := 0, 0
	series := regexp.MustCompile(`(?m)^botnode_takeover_seconds_count\{.*why="` + why + `".*\} (\d+)$`)
	line := regexp.MustCompile(`"shard is live".*"why":"` + why + `","from":"joe#\d+","gap":`)
	for _, id := range w.Alive() {
		for _, m := range series.FindAllStringSubmatch(w.Get(id, "/metrics"), -1) {
			n, err := strconv.Atoi(m[1])
			w.Must(err)
			metrics += n
		}
		logs += len(line.FindAllString(w.Nodes[id].Proc.Log(), -1))
	}
	if metrics != 2 || logs != 2 {
		w.T.Errorf("%s: %d in the metrics and %d in the logs, want 2", why, metrics, logs)
	}
}

// has asserts that the section has printed something.
func (w *walk) has(pattern string, want bool) {
	w.T.Helper()
	if regexp.MustCompile(pattern).MatchString(w.said) != want {
		w.T.Errorf("that %q is printed should be %v:\n%s", pattern, want, w.said)
	}
}

// ended asserts that a node has ended by itself, in order.
func (w *walk) ended(c *testcluster.Cluster, id string) {
	w.T.Helper()
	if code := c.WaitExit(id); code != 0 {
		w.T.Errorf("%s: exit code %d", id, code)
	}
}

// onJoe waits until joe has the whole bot.
func (w *walk) onJoe() {
	w.T.Helper()
	w.WaitPlaced(map[string]int{"joe": 2})
}

// settled waits until no event is left for a handler, and asserts that nothing
// was given up. The shard that came back has a gap on record: what anna handled,
// this cluster has not seen.
func (w *walk) settled() {
	w.T.Helper()
	wait.For(w.T, "the journal empties", func() error {
		b := w.Status().Bots[0]
		if b.DeadLetters > 0 || b.Gaps != 1 {
			w.T.Fatalf("%d dead letters, %d gaps, want 0 and 1", b.DeadLetters, b.Gaps)
		}
		return wait.That(b.Unacked == 0, "%d entries left", b.Unacked)
	})
}

// judges say, for each section of the page, whether what it tells is so.
func (w *walk) judges() map[string]func() {
	return map[string]func(){
		"Build the example bot": func() {},
		"Start the nodes": func() {
			w.WaitsFor("joe", "mike")
			if s := w.Summary(); s.Identifies > 0 {
				w.T.Errorf("%d IDENTIFYs before all nodes are there", s.Identifies)
			}
		},
		"Join the third node": func() {
			w.onJoe()
			w.told(`normal from ""`)
		},
		"Kill a node": func() {
			w.WaitExit("joe")
			w.WaitServed()
			w.CameBy("failover", "joe")
			w.told(`failover from "joe"`)
		},
		"Inspect the failover": func() {
			w.has(`failover from "joe"`, true)
			w.has(`takeover +failover from joe, \d+ ms`, true)
			w.counted("failover")
		},
		"Fail back": func() {
			w.onJoe()
			w.CameBy("takeover", "mike", "robert")
			w.told("takeover from")
		},
		"Move the bot manually": func() {
			w.has(`0/2 +robert \(pinned\)`, true)
			w.has(`1/2 +robert \(pinned\)`, true)
			w.told(`takeover from "joe"`)
		},
		"Unpin the bot": func() {
			w.has(`owner +mike\s+pinned to +mike`, true)
			w.onJoe()
		},
		"Stop a node gracefully": func() {
			w.ended(w.Cluster, "joe")
			w.WaitServed()
			w.told(`handoff from "joe"`)
		},
		"Start it again": func() {
			w.has(`handoff from "joe"`, true)
			w.onJoe()
		},
		"Disconnect and reconnect a shard": func() {
			w.has(`"session_id"`, true)
			w.has(`shard 0 of 2 is ready on mike`, true)
			w.has(`owner +mike\s+pinned to +mike`, true)
		},
		"Move a shard to another cluster": func() {
			w.beside.WaitShard(1, "ready")
			if s := w.Shard(1); s.State != "manual" || s.Owner != "" {
				w.T.Errorf("shard 1 is %s at %q in the cluster that gave it away", s.State, s.Owner)
			}
			w.has(`guilds +on +4 `, true)
		},
		"Move the shard back": func() {
			w.ended(w.beside, "anna")
			w.WaitServed()
		},
		"Drain a node": func() { w.has(`\d/2 +joe`, false) },
		"Remove a node": func() {
			w.ended(w.Cluster, "robert")
			w.WaitServed()
			if n := len(w.Status().Nodes); n != 2 {
				w.T.Errorf("%d nodes after one has left", n)
			}
		},
	}
}

// TestWalkOfTheDocs goes through the walkthrough of docs/grow.md as a reader does, under load
// from the moment on in which the bot runs.
func TestWalkOfTheDocs(t *testing.T) {
	t.Parallel()
	c := newCluster(t, testcluster.FewGuilds(2))
	w := &walk{cluster: c, beside: c.Beside(), dir: filepath.Join(c.Dir, "walk"), addrs: map[string]string{}}
	must(t, os.Mkdir(w.dir, 0o755))
	judges, sections := w.judges(), parts(t, "grow.md", "Failover walkthrough")[1:]
	start := &sections[1] // its first line holds the flags
	start.commands = append(loopbackStarts(t, start.commands[0]), start.commands[1:]...)
	step := func(p part) {
		t.Helper()
		begun := time.Now()
		w.run(p)
		judge := judges[p.title]
		if judge == nil || len(p.commands) == 0 {
			t.Fatalf("nothing to run, or nobody judges: %s", p.title)
		}
		judge()
		delete(judges, p.title)
		t.Logf("%s: %d commands in %v", p.title, len(p.commands), time.Since(begun).Round(time.Millisecond))
	}
	const before = 3 // sections before the bot runs
	for _, p := range sections[:before] {
		step(p)
	}
	r := c.While(func() {
		for _, p := range sections[before:] {
			step(p)
		}
	})
	if len(judges) > 0 {
		t.Errorf("sections that are not there: %v", slices.Sorted(maps.Keys(judges)))
	}
	c.Unharmed()
	w.settled()
	c.SameDigests()
	t.Logf("the longest silence of a shard: %v", r.Worst)
}
