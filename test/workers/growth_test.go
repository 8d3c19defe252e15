//go:build workers && linux

package workers

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/goal"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

const (
	// maxPeak leaves the bot half of a machine with 1 GB.
	maxPeak goal.Bytes = 500 << 20
	// The restart's two times are goals.
	maxRestartCPU     = time.Second
	maxRestartSilence = 3 * time.Second
)

var (
	grownMiB     = flag.Int("grown.mib", 100, "TestGrownBot: the size of the database")
	grownUsers   = flag.Int("grown.files", 20_000, "TestGrownBot: the number of small files")
	grownJournal = flag.String("grown.journal", "wal", "TestGrownBot: the database's journal_mode")
)

func TestGrownBot(t *testing.T) {
	skipMeasurementIfShort(t)
	t.Run("tenth", func(t *testing.T) { grownBot(t, *grownMiB/10, *grownUsers/10) })
	t.Run("whole", func(t *testing.T) { grownBot(t, *grownMiB, *grownUsers) })
}

func newGrownProject(t *testing.T) *project {
	discordPy.command(t)
	p := newProject(t, "--files", "data", "--intents", "guilds,guild_members,guild_messages,message_content")
	p.include("grown.py")
	p.deploy("one")
	p.serving()
	return p
}

func grownBot(t *testing.T, mib, users int) {
	p := newGrownProject(t)
	p.measurePeak(t, "the data is written", func() {
		p.grown("fill", *grownJournal, fmt.Sprint(mib), fmt.Sprint(users))
	})
	p.measurePeak(t, "DELETE and VACUUM", func() { p.grown("vacuum", "0") })
	before := p.grown("count")
	p.measurePeak(t, "a migration with both", func() {
		p.deploy("two", "--migrate", discordPy.runtime+" grown.py vacuum 1")
	})
	p.measurePeak(t, "files restore", func() { p.restores("saved-1") })
	if got := p.grown("count"); got != before {
		t.Errorf("the restore has given %q, want %q", got, before)
	}
	p.measurePeak(t, "a VACUUM beside the saved files", func() {
		// The worst case: the deletion is replicated first, so the nodes have its blocks beside those of the VACUUM.
		p.grown("delete", "2")
		p.grown("vacuum", "2")
	})
	want := p.grown("count")
	p.measurePeak(t, "backup save", func() { p.OK(p.host(), "backup", "save", filepath.Join(t.TempDir(), "backup")) })
	p.measureRestarts(t)
	p.measurePeak(t, "a lost machine is replaced", func() {
		host := p.host()
		p.kill(host)
		p.wipe(host)
		p.serves("two")
		p.join(p.living(), host)
		p.moveTo(host)
	})
	if got := p.grown("count"); got != want || !strings.HasPrefix(got, "ok") {
		t.Errorf("the verdict, the rows and the files are %q, want %q", got, want)
	}
	if n := p.Logged("files_unreplicated"); n > 0 {
		t.Errorf("replication has stopped %d times", n)
	}
}

// grown runs grown.py beside the bot, and returns its output.
func (p *project) grown(args ...string) string {
	p.T.Helper()
	res := p.exec("", p.host(), append([]string{"--", discordPy.runtime, "grown.py"}, args...)...)
	if res.Code != 0 {
		p.T.Fatalf("grown.py %q: exit code %d: %s", args, res.Code, res.Stderr)
	}
	return res.Stdout
}

// measurePeak reports the result of peakDuring, and asserts that it is within maxPeak.
func (p *project) measurePeak(t *testing.T, what string, action func()) {
	peak := p.peakDuring(t, action)
	goal.AtMost(t, "a node's peak memory: "+what, maxPeak, []goal.Bytes{peak}, nil)
	if peak > maxPeak {
		t.Errorf("%s: a node has taken %v, want at most %v", what, peak, maxPeak)
	}
}

// peakDuring returns the most resident memory that any node has from the beginning of an action, until all nodes have
// applied its writes.
func (p *project) peakDuring(t *testing.T, action func()) (peak goal.Bytes) {
	procFile := func(id, name string) string { return fmt.Sprintf("/proc/%d/%s", p.Nodes[id].Proc.PID(), name) }
	for _, id := range nodes {
		const resetPeak = "5" // proc_pid_clear_refs(5)
		p.Must(os.WriteFile(procFile(id, "clear_refs"), []byte(resetPeak), 0))
	}
	action()
	p.answers("!read data/users/0.json", `{"id":0}`)
	for _, id := range nodes {
		wait.For(t, id+" has applied the writes", func() error {
			_, err := p.Client(id).Files().Summary(t.Context())
			return err
		})
		_, rest, _ := strings.Cut(p.contents(procFile(id, "status")), "VmHWM:")
		var kib int64
		_, err := fmt.Sscan(rest, &kib)
		p.Must(err)
		peak = max(peak, goal.Bytes(kib<<10))
	}
	return peak
}

// measureRestarts kills the bot's process, and reports what it takes until the next one answers.
func (p *project) measureRestarts(t *testing.T) {
	var cpu, silence []time.Duration
	for range *times {
		l := p.numbered(5, "ping")
		l.served(5 * time.Second) // an earlier end would count as a failed start
		l.finish()
		w := p.active()
		node := p.Nodes[w.node].Proc.PID()
		before := cpuTime(node)
		killed := time.Now()
		p.Must(syscall.Kill(w.pid, syscall.SIGKILL))
		wait.Until(t, "another process is ready", func() bool {
			calls := p.calls.read()
			return calls[len(calls)-1].pid != w.pid
		})
		p.serves("two")
		silence = append(silence, time.Since(killed))
		cpu = append(cpu, cpuTime(node)-before)
	}
	goal.AtMost(t, "a restart after kill -9: the node's CPU", maxRestartCPU, cpu, nil)
	goal.AtMost(t, "the same: until the next answer", maxRestartSilence, silence, nil)
}

// TestVacuumOfOverHalfTheLimit leaves a database and a WAL that together are too large to be replicated.
func TestVacuumOfOverHalfTheLimit(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: it writes gigabytes")
	}
	p := newGrownProject(t)
	p.grown("fill", "wal", "298", "1") // the VACUUM leaves nine tenths: 268 MiB
	const bySizingFormula goal.Bytes = (100 + (298+268)*13/10) << 20
	peak := p.peakDuring(t, func() { p.grown("vacuum", "0") })
	t.Logf("a node has taken %v", peak)
	if peak > bySizingFormula {
		t.Errorf("that is more than the %v of the manual", bySizingFormula)
	}
	host := p.host()
	var size int64
	for _, name := range []string{"bot.db", "bot.db-wal"} {
		info, err := os.Stat(p.path(host + "/data/" + name))
		p.Must(err)
		size += info.Size()
	}
	if size <= fileset.MaxBytes {
		t.Fatalf("the database and its WAL have only %d MiB", size>>20)
	}
	p.kill(host)
	p.serves("one")
	const want = "ok 274637 1" // 298 × 1024 rows, without each tenth
	if got := strings.TrimSpace(p.grown("count")); got != want {
		t.Errorf("the verdict, the rows and the files are %q, want %q", got, want)
	}
	if n := p.Logged("files_unreplicated"); n > 0 {
		t.Errorf("replication has stopped %d times", n)
	}
}

func TestLogPastTheLimitIsLeftOut(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("long form: it restarts the bot three times")
	}
	p := projectWithState(t)
	host := p.host()
	backup := func(name string) []string { return []string{"backup", "save", p.path(name)} }
	log := p.File(host+"/data/bot.log", "line")
	p.bothHave("b", "ab")
	p.OK(host, backup("with-log")...)
	p.Must(os.Truncate(log, fileset.MaxBytes+1))
	p.bothHave("c", "abc")
	wait.For(t, "the status names the path", func() error { return p.says(`"data/bot.log" has 512 MiB`, "status") })
	p.Must(p.says("botnode files remove PATH", "status"))
	p.Must(p.says("OUTDATED", backup("stale")...))
	p.Must(p.says("OUTDATED, as last replicated", "files", "list"))
	p.Must(p.says(`"data/bot.log" has 512 MiB`, "files", "list"))

	p.OK(host, "files", "remove", "data/bot.log", "--yes")
	if p.says("OUTDATED", backup("fresh")...) == nil {
		t.Error("a backup is still outdated after the cure")
	}
	p.bothHave("d", "abcd")
	p.restores(p.path("with-log"))
	p.bothHave("e", "abe")
	if info, err := os.Stat(log); err != nil || info.Size() <= fileset.MaxBytes {
		t.Errorf("the log hasn't stayed as it was: %v, %v", info, err)
	}
	p.kill(host)
	p.bothHave("f", "abef")
	p.answers("!read data/bot.log", "")
}
