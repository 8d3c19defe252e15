//go:build workers && linux

package workers

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/goal"
)

func TestTwoCommandsUndoABadRelease(t *testing.T) {
	t.Parallel()
	p := projectWithDatabase(t)
	p.answers("!append data/log a", "a")
	p.write("version.js", `require("fs").writeFileSync("data/log", "wrecked at the start");
module.exports = "two";`)
	p.run(0, "deploy", "--now")
	p.serves("two")
	p.sql("delete from runs")
	p.Wants("the rollback", 0, 0, p.run(0, "rollback"), "`botnode files restore --before-release 2`")
	p.restores("--before-release", "2")
	p.serves("one")
	p.hasRows("1")
	p.answers("!read data/log", "a")
}

// database returns the bytes of data/bot.db, as `botnode files get` copies it with some flags.
func (p *project) database(flags ...string) []byte {
	p.T.Helper()
	out := filepath.Join(p.T.TempDir(), "copy.db")
	p.OK(p.living(), append([]string{"files", "get", "data/bot.db", "--out", out}, flags...)...)
	content, err := os.ReadFile(out)
	p.Must(err)
	return content
}

// endSecond waits until the present second is over, and returns its time.
func endSecond(t *testing.T) string {
	now := time.Now()
	if err := pause.For(t.Context(), time.Until(now.Truncate(time.Second).Add(time.Second))); err != nil {
		t.Fatal(err)
	}
	return now.Format(time.RFC3339)
}

// The test of the same property in package node has many more moments, but no real database.
func TestRandomMomentsOfADatabaseComeBack(t *testing.T) {
	if testing.Short() {
		t.Skip("long form")
	}
	t.Parallel()
	p := projectWithDatabase(t)
	p.sql("create table blobs (b)")
	restart := func(id string) {
		p.kill(id)
		p.launch(id)
		p.WaitServing(id)
		p.OK(id, "wait", "--for", "ready")
		p.serves("one")
	}
	insert := func() { p.sql("insert into blobs select randomblob(50000) from (values (1), (2), (3), (4))") }
	vacuum := func() {
		p.sql("delete from blobs where rowid % 2 = 0")
		p.sql("vacuum")
	}
	killHost := func() { restart(p.host()) }
	killLeader := func() { restart(p.Leader()) }
	steps := []func(){insert, insert, insert, vacuum, vacuum, killHost, killLeader}
	rand.Shuffle(len(steps), func(i, j int) { steps[i], steps[j] = steps[j], steps[i] })
	var times, counts []string
	var databases [][]byte
	for i, step := range steps {
		step()
		p.sql(fmt.Sprintf("insert into runs values (%d)", i))
		counts = append(counts, p.sql("select * from runs"))
		databases = append(databases, p.database())
		times = append(times, endSecond(t))
	}
	for i, at := range times {
		if !bytes.Equal(p.database("--at", at), databases[i]) {
			t.Errorf("the database of %s isn't the one that was committed then", at)
		}
	}
	for _, i := range rand.Perm(len(times))[:2] {
		p.restores(times[i])
		p.hasRows(counts[i])
		if got := p.sql("pragma integrity_check"); got != "ok" {
			t.Errorf("the database of %s is damaged: %s", times[i], got)
		}
	}
}

// The control holds the rules under which nodes keep no history.
func TestCostOfTheHistory(t *testing.T) {
	skipMeasurementIfShort(t)
	if !hasBetterSQLite() {
		t.Skip(lacksSQLite)
	}
	const mib = 100
	control := withDatabase(t, mib, "wal", "--files", "data", "--hold-rules", "12")
	c := withDatabase(t, mib, "wal", "--files", "data")
	at := endSecond(t)
	var with, without cost
	for range 2 * *times {
		with.addRound(c, "write")
		without.addRound(control, "write")
	}
	goal.TimesAtMost(t, "an answer after a write; control: no history", 1.02, with.answers, without.answers)
	control.kill(nodes...)

	began := time.Now()
	c.OK("joe", "files", "restore", "--yes", at)
	goal.AtMost(t, "`files restore` of 100 MiB, until the bot is active", 10*time.Second,
		[]time.Duration{time.Since(began)}, nil)
}
