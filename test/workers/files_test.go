//go:build workers && linux

package workers

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// betterSQLite is the node_modules folder that has better-sqlite3, once that is installed.
var betterSQLite, _ = filepath.Abs("sqlite/node_modules")

const lacksSQLite = "only the long form uses better-sqlite3, after test/workers/sqlite/install"

func hasBetterSQLite() bool {
	_, err := os.Stat(betterSQLite)
	return err == nil && !testing.Short()
}

func nodePathWithSQLite() string { return "NODE_PATH=" + os.Getenv("NODE_PATH") + ":" + betterSQLite }

// copyThenRun keeps the files as each process finds them, in a folder with its id.
const copyThenRun = `mkdir -p data && cp -R data "$SITE/$$" && mv "$SITE/$$" "$SITE/found-$$" && exec "$@"`

// One bot and its nodes take more than one of two cores. Beside another test, it would never catch up with its load.
func TestFilesFollowTheBot(t *testing.T) {
	t.Run(discordJS.name, func(t *testing.T) {
		stores := []string{"in-place.json", "in-place-async.json", "renamed.json"}
		if !hasBetterSQLite() {
			t.Log(lacksSQLite)
		} else {
			stores = append(stores, "delete.db", "wal.db")
		}
		underEachPolicy(t, func(t *testing.T, flags []string) { filesFollow(t, discordJS, stores, flags) })
	})
	t.Run(discordPy.name, func(t *testing.T) {
		stores := []string{"in-place.json", "renamed.json", "delete.db", "wal.db"}
		underEachPolicy(t, func(t *testing.T, flags []string) { filesFollow(t, discordPy, stores, flags) })
	})
}

func filesFollow(t *testing.T, lib library, stores, flags []string) {
	command := withProgram(lib.command(t), "stores")
	if _, err := exec.LookPath(discordPy.runtime); err != nil {
		t.Skipf("it needs Python to read the files: %v", err)
	}
	s := newSite(t, 4)
	c := newCluster(s, setup{
		command: append([]string{"sh", "-c", copyThenRun, "sh"}, command...),
		flags:   append(flags, replayAll, "--files", "data"), homes: true, copied: command[1:],
		env: []string{"SITE=" + s.Dir, "STORES=" + strings.Join(stores, " "), nodePathWithSQLite()},
	})
	c.serving()
	l := c.numbered(20, "write")
	l.served(0)
	var outages []outage
	for _, fault := range chosen(wipeNode, cutNode, killWorker, killNode) {
		outages = append(outages, c.interrupt(l, fault))
		pid := c.active().pid
		c.checkFound(pid, stores, receipts(l.read(), pid))
	}

	var finishedFrom time.Time // the listeners of later messages have all run to their end
	if c.hasReruns() {
		l.stop()
		wait.Until(t, "each message has a receipt", func() bool { // a second run sends another
			return !slices.ContainsFunc(l.read(), question.isUnanswered)
		})
	} else {
		finishedFrom = l.settle()
		c.finishAfterCrashes(l)
	}
	last := c.awaitWorker("all listeners have ended", func(w api.Worker) bool { return w.Unfinished == 0 })
	c.kill(last.Node)
	c.awaitWorker("another node takes over", func(w api.Worker) bool { return w.Node != "" && w.Node != last.Node })
	pid, questions := c.active().pid, l.read()
	want := receipts(questions, pid)
	for i, q := range questions {
		// No request follows this write, so only the report of the listener's end waits for it.
		if q.at.After(finishedFrom) {
			want = append(want, fmt.Sprint("finished ", i))
		}
	}
	c.checkFound(pid, stores, want)
	t.Logf("FIGURE %d faults; all %d writes that users were told of are in each of %q",
		len(outages), len(receipts(questions, pid)), stores)
	l.logSilences(outages)
	if n := c.Logged("files_unreplicated"); n > 0 {
		t.Errorf("the files were unreplicated %d times", n)
	}
}

// logSilences prints for each kind of stop how long no answer came.
func (l *load) logSilences(outages []outage) {
	var answers []time.Time
	for _, q := range slices.DeleteFunc(l.read(), question.isUnanswered) {
		answers = append(answers, q.answers[0].At)
	}
	for _, group := range byStop(outages) {
		typical, longest := silences(group, answers)
		l.T.Logf("FIGURE %s: silence of %v, at most %v", group[0].name, typical, longest)
	}
}

// receipts returns what users were told by all processes but one.
func receipts(questions []question, except int) (told []string) {
	for _, q := range questions {
		for _, a := range q.answers {
			if !strings.Contains(a.Content, fmt.Sprintf(" by %d ", except)) {
				told = append(told, a.Content)
			}
		}
	}
	return told
}

// checkFound asserts that a process has found some entries in each store, and that no process has found a damaged one.
func (s *site) checkFound(pid int, stores, want []string) {
	s.T.Helper()
	found := s.takeStored(s.path(fmt.Sprint("found-", pid)))
	for _, store := range stores {
		slices.Sort(found[store])
		lost := slices.DeleteFunc(slices.Clone(want), func(entry string) bool {
			_, has := slices.BinarySearch(found[store], entry)
			return has
		})
		if len(lost) > 0 {
			s.T.Fatalf("%s lacks %d of %d writes: %q", store, len(lost), len(want), lost[:min(5, len(lost))])
		}
	}
	others, err := filepath.Glob(s.path("found-*"))
	s.Must(err)
	for _, dir := range others {
		s.takeStored(dir)
	}
}

// takeStored returns the entries of the stores in a folder, and removes it.
func (s *site) takeStored(dir string) (entries map[string][]string) {
	s.T.Helper()
	out, err := exec.CommandContext(s.T.Context(), discordPy.runtime, s.path("stored.py"), dir).CombinedOutput()
	if err != nil {
		s.T.Fatalf("%v: %s", err, out)
	}
	s.Must(json.Unmarshal(out, &entries))
	s.Must(os.RemoveAll(dir))
	return entries
}
