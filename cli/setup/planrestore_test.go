package setup

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// saved is the time of the backup in these tests.
var saved = time.Date(2030, 1, 2, 12, 0, 0, 0, time.UTC)

func ago(t time.Time) string { return saved.Add(5*time.Hour).Sub(t).String() + " ago" }

// lostDataDirs returns the facts of a restore onto three hosts. The backup is from when a had the claim 81.
func lostDataDirs() *facts {
	f := world("a b c", "a b c")
	wiped("a b c")(f)
	restoring(f)
	f.backup.Header = backupfile.Header{Cluster: "one", Created: saved}
	f.backup.files = fsm.Files{Claim: 81, Node: "a"}
	f.backup.release = &fsm.Release{
		Number: 4, ID: 44, State: fsm.ReleaseLive,
		ReleaseInfo: fsm.ReleaseInfo{Commit: "abc1234", At: saved.Add(-time.Hour).UnixMilli()},
	}
	return f
}

// left gives a host the files of a bot that has started there, and written last, at two times after the backup.
func left(name string, claim uint64, started, changed time.Duration, alter ...func(*hostRemains)) change {
	return func(f *facts) {
		h := &hostRemains{on: f.at(name), marker: &marker{Claim: claim, saved: saved.Add(started)}, release: 4, releaseID: 44}
		h.marker.Lineage.Cluster = "one"
		h.files.add("data", "/opt/bot", true, 500, saved.Add(changed))
		for _, each := range alter {
			each(h)
		}
		f.remains.hosts = append(f.remains.hosts, h)
	}
}

func TestPlanOfARestore(t *testing.T) {
	const hour = time.Hour
	taking := func(where string) change { return func(f *facts) { f.request.RestoreFiles = where } }
	ofRelease := func(number uint64) func(*hostRemains) {
		return func(h *hostRemains) {
			h.release = number
			h.releaseID = 11 * number
		}
	}
	noMarker := func(h *hostRemains) { h.marker = nil }
	tooLarge := func(h *hostRemains) { h.files.bytes = fileset.MaxBytes + 1 }
	unreplicated := func(f *facts) { f.backup.files.Unreplicated = "too large" }
	fromA := func(f *facts) { f.request.From = &Folder{Host: f.at("a").host, Dir: "/opt/bot/"} }
	plain := func(f *facts) { f.request.Restore = false }
	newProject := func(f *facts) {
		f.known.Cluster = ""
		f.fileHosts = nil
		f.bot.files = []fileInfo{{name: "data/bot.db", size: 3}}
	}
	for _, tt := range []struct {
		name    string
		changes []change
		files   string // the host whose files are taken
		problem string
		says    []string
	}{
		{name: "a host that was only given the files", changes: []change{left("b", 0, hour, hour)}},
		{name: "wiped hosts", says: []string{
			"goes on with the backup's files", "release 4 (commit abc1234, deployed 6h0m0s ago)", "botnode forget",
		}},
		{name: "newer files", changes: []change{left("a", 81, -hour, hour)}, files: "a",
			says: []string{"files in a:/opt/bot: 1 file, 500 B, 4h0m0s ago", "--restore-files backup"}},
		{name: "older files", changes: []change{left("a", 81, -2*hour, -hour)},
			says: []string{"files on a aren't used", "/opt/bot/botnode-aside"}},
		{name: "a write that the backup may have missed", changes: []change{left("a", 81, -hour, -time.Second)}, files: "a"},
		{name: "a file was only removed", files: "a", changes: []change{left("a", 81, -2*hour, -hour, func(h *hostRemains) {
			h.files.add("data", "/opt/bot", false, 0, saved.Add(hour))
		})}},
		{name: "the bot has moved on", files: "b", says: []string{"files on a and c aren't used"},
			changes: []change{left("a", 81, -hour, hour), left("b", 27, hour, 2*hour), left("c", 5, -3*hour, -2*hour)}},
		{name: "somebody has opened an outdated database", files: "a",
			changes: []change{left("a", 81, -hour, hour), left("c", 5, -3*hour, 4*hour)}},
		{name: "the backup's all the same", changes: []change{left("a", 81, -hour, hour), taking("backup")},
			says: []string{"files on a aren't used"}},
		{name: "a named host", files: "a", changes: []change{left("a", 81, -hour, hour), left("b", 27, hour, 2*hour), taking("a")}},
		{name: "a named host without files", changes: []change{taking("b")}, problem: "b has no files"},
		{name: "files without a marker", changes: []change{left("a", 0, 0, hour, noMarker)}, problem: "--restore-files a"},
		{name: "files without a marker, named", changes: []change{left("a", 0, 0, hour, noMarker), taking("a")}, files: "a"},
		{name: "files of another cluster", problem: "another cluster",
			changes: []change{left("a", 9, hour, hour, func(h *hostRemains) { h.marker.Lineage.Cluster = "two" })}},
		{name: "a link to elsewhere", problem: "leads out",
			changes: []change{left("a", 81, -hour, hour, func(h *hostRemains) { h.files.leadsOutside = true })}},
		{name: "too large", changes: []change{left("a", 81, -hour, hour, tooLarge)}, problem: "too large"},
		{name: "unreplicated", changes: []change{unreplicated, left("a", 81, -2*hour, -hour, tooLarge)}, files: "a"},
		{name: "unreplicated and lost", changes: []change{unreplicated}, problem: "lacks the newest files"},
		{name: "that loss is accepted", changes: []change{unreplicated, taking("backup")}},
		{name: "a host that can't be read", problem: "can't tell what a has",
			changes: []change{left("a", 81, 0, 0, func(h *hostRemains) { h.err = errors.New("I/O error") })}},
		{name: "no backup", changes: []change{left("a", 81, 0, 0), func(f *facts) { f.backup = nil }},
			problem: "--from a:/opt/bot --files data"},

		{name: "on trial", changes: []change{func(f *facts) { f.backup.release.State = fsm.ReleaseTrial }},
			says: []string{"release 4 was still on trial"}},
		{name: "a newer backup shows a rollback", changes: []change{func(f *facts) { f.backup.rolledBackBy = saved.Add(hour) }},
			says: []string{"release 4 was rolled back since, as the backup of 2030-01-02 13:00:00 UTC"}},
		{name: "a host shows a rollback", changes: []change{left("a", 81, hour, hour, ofRelease(3))}, files: "a",
			says: []string{"release 4 was rolled back since: a last ran release 3"}},
		{name: "an outdated host shows none", changes: []change{left("c", 5, -3*hour, -2*hour, ofRelease(3))}},
		{name: "files of a later release", changes: []change{left("a", 81, hour, hour, ofRelease(5))}, files: "a",
			says: []string{"last used by release 5"}},

		{name: "no --restore", changes: []change{plain, left("a", 81, 0, 0)}, problem: "add --restore",
			says: []string{"files in a:/opt/bot", "files in this folder"}},
		{name: "a first start", changes: []change{plain, newProject, left("a", 81, 0, 0)},
			problem: "--from a:/opt/bot --files data", says: []string{"a:/opt/bot: 1 file, 500 B", "this folder: 1 file, 3 B"}},
		{name: "a first start from there", says: []string{"files on b aren't used"}, changes: []change{
			plain, newProject, left("a", 81, 0, 0), left("b", 27, 0, 0), fromA,
		}},
		{name: "a guess misses a replicated path", problem: "--files data --files scores.txt", changes: []change{
			plain, newProject, fromA,
			left("a", 81, 0, 0, func(h *hostRemains) { h.files.add("scores.txt", "/opt/bot", true, 1, saved) }),
		}},
		{name: "a first start from here", says: []string{"files on a aren't used", "this folder: 1 file"},
			changes: []change{plain, newProject, left("a", 81, 0, 0), func(f *facts) { f.request.FromHere = true }}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := lostDataDirs()
			for _, alter := range tt.changes {
				alter(f)
			}
			p := makePlan(f)
			if problems := fmt.Sprint(p.problems); (tt.problem == "") != (len(p.problems) == 0) || !strings.Contains(problems, tt.problem) {
				t.Errorf("the problems are %s, want %q", problems, tt.problem)
			}
			files := ""
			for _, s := range p.steps {
				if s.files != nil {
					files = s.files.on.id
				}
			}
			if tt.problem == "" && files != tt.files {
				t.Errorf("the files are taken from %q, want %q", files, tt.files)
			}
			text := fmt.Sprint(p.seen, p.notes)
			for _, want := range tt.says {
				if !strings.Contains(text, want) {
					t.Errorf("the plan lacks %q: %s", want, text)
				}
			}
			if strings.Contains(text, "rolled back") != strings.Contains(fmt.Sprint(tt.says), "release 4 was") {
				t.Errorf("the plan is wrong about a rollback: %s", text)
			}
		})
	}
}

func TestAJoiningHostsOldFilesAreNamed(t *testing.T) {
	f := world("a b c", "a b c")
	wiped("a")(f)
	left("a", 81, 0, 0)(f)
	if p := makePlan(f); len(p.problems) > 0 || !strings.Contains(fmt.Sprint(p.notes), "/opt/bot/botnode-aside") {
		t.Errorf("the problems are %v, and the notes %q", p.problems, p.notes)
	}
}

func TestEachPlaceOfBackupsHasOneLine(t *testing.T) {
	f := lostDataDirs()
	add := func(where, cluster string, index uint64, at time.Duration) {
		b, ok := parseStored(backupfile.Header{Cluster: cluster, Index: index, Created: saved.Add(at)}.FileName(), int64(index))
		if !ok {
			t.Fatalf("%s isn't taken for a backup", b.name)
		}
		b.where = where
		f.remains.backups = append(f.remains.backups, b)
		f.remains.unusable = append(f.remains.unusable, b.name)
	}
	add("here", "an-earlier-one", 9000, -100*time.Hour)
	for i := range uint64(48) {
		add("a", "one", i, -time.Duration(48-i)*time.Hour)
	}
	add("b", "one", 48, -9*time.Hour) // its clock is behind
	sortNewestFirst(f.remains.backups)
	p := makePlan(f)
	want := "1 backup in b: the newest has 48 B, 14h0m0s ago; 48 backups in a: the newest has 47 B, 6h0m0s ago; " +
		"1 backup in here: the newest has 9000 B, 105h0m0s ago; files in the backup: none"
	if got := strings.Join(p.seen, "; "); got != want {
		t.Errorf("the copies are\n%s, want\n%s", got, want)
	}
	if notes := fmt.Sprint(p.notes); strings.Count(notes, ".backup") != maxUnusable || !strings.Contains(notes, "next 47") {
		t.Errorf("the notes are %s", notes)
	}
}

func TestAHostsFilesReplaceAllAtTheirPaths(t *testing.T) {
	setOf := func(text string, names ...string) fileset.Set {
		changes := fileset.Changes{}
		for _, name := range names {
			changes[name] = &fileset.File{Path: name, Contents: fileset.Of([]byte(text))}
		}
		return fileset.Set{}.With(changes)
	}
	files := fsm.Files{
		Set:   setOf("old", ".env", "bot.db", "bot.db-wal", "users/erased.json", "users/kept.json"),
		Paths: []string{".env", "bot.db", "users"}, Put: setOf("old", "bot.db"),
	}
	newer := setOf("new", "added.json", "bot.db", "users/kept.json")
	if err := replaceFiles(&files, newer, []string{"added.json", "bot.db", "users"}); err != nil {
		t.Fatal(err)
	}
	var got []string
	for f := range files.Set.All() {
		got = append(got, f.Path+"="+string(f.Bytes()))
	}
	const want = "[.env=old added.json=new bot.db=new users/kept.json=new] [.env added.json bot.db users] 0"
	if got := fmt.Sprint(got, files.Paths, files.Put.Len()); got != want {
		t.Errorf("the files, the paths and the waiting files are\n%s, want\n%s", got, want)
	}
}

func TestThisFoldersCopyIsShownWithItsAge(t *testing.T) {
	dir := folderWith(t, map[string]string{"bot.db": "old"})
	if err := os.Chtimes(dir+"/bot.db", saved, saved); err != nil {
		t.Fatal(err)
	}
	f := lostDataDirs()
	f.request.Restore = false
	left("a", 81, 0, 0)(f)
	f.bot.files, _ = localFolder(dir).list(t.Context())
	if seen := fmt.Sprint(makePlan(f).seen); !strings.Contains(seen, "this folder: 1 file, 3 B, 5h0m0s ago") {
		t.Errorf("the copies are %s", seen)
	}
}

func TestARollbackShowsAfterANewerDeploy(t *testing.T) {
	for _, same := range []fsm.Release{{ID: 7, Number: 2, WasRolledBack: true}, {ID: 7, Number: 2}} {
		same.State = fsm.ReleaseReplaced
		if got := hasRolledBack(same, 3, &fsm.Release{ID: 7, Number: 2}); got != same.WasRolledBack {
			t.Errorf("%+v: %v", same, got)
		}
	}
}
