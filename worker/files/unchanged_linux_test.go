package files

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/botnode/botnode/internal/testkit/wait"
)

func TestRestartReadsOnlyWhatHasChanged(t *testing.T) {
	n := newCluster(t).node("joe", "data")
	files := texts{"data/same.json": "[1]", "data/edited.json": "[1]", "data/torn.json": "[1]", "data/linked": "1"}
	n.write(files)
	n.sh("ln data/linked outside")
	wait.Until(t, "the files' times are in the past", func() bool {
		info, err := os.Stat(n.at("outside"))
		return err == nil && stampOf(info).showsChangesAfter(time.Now())
	})
	r := n.start("")
	reads, err := newQueue()
	check(t, err)
	defer reads.close()
	_, err = unix.InotifyAddWatch(reads.fd, n.at("data"), unix.IN_ACCESS)
	check(t, err)

	n.write(texts{"data/torn.json": "[2,", "outside": "2"})
	r.Close(t.Context(), true)
	n.sh("cp -p data/edited.json time; printf '[2]' > data/edited.json; touch -r time data/edited.json")
	n.start("")
	files["data/edited.json"] = "[2]"
	files["data/linked"] = "2"
	n.commits(files)

	var read []string
	reads.read(func(e event) { read = append(read, e.name) })
	if slices.Contains(read, "same.json") || !slices.Contains(read, "linked") {
		t.Errorf("the restart has read %q", read)
	}
}

func TestAFolderThatIsSwappedDuringACutMisleadsNoLaterCut(t *testing.T) {
	n, r := running(t, texts{"data/a": "1"})
	n.write(texts{"old/f": "OLD", "new/f": "NEW"})
	listed, err := os.Stat(n.at("old/f"))
	check(t, err)
	r.Close(t.Context(), false)
	n.sh("mv new data/d")
	c := r.(*run).folder.newCut(n.files().Set)
	versions, err := c.readAll(listing{"data/d/f": listed}, nil)
	check(t, err)
	known := knownFiles{}
	known.add(versions[0], time.Now().Add(time.Hour))
	if len(known) != 1 || known.isOnDisk(versions[0].File, listed) {
		t.Errorf("the listed file counts as having the other's contents: %v", known)
	}
}

func TestStampsOfRecentChangesProveNothing(t *testing.T) {
	now := time.Unix(100, 500e6)
	for age, want := range map[time.Duration]bool{
		-time.Second: false, 10 * time.Millisecond: false, time.Second: true,
		1500 * time.Millisecond: false, 3500 * time.Millisecond: true, // whole seconds
	} {
		if got := (stamp{ctime: now.Add(-age).UnixNano()}).showsChangesAfter(now); got != want {
			t.Errorf("a change %v ago: %t", age, got)
		}
	}
}

func BenchmarkRestartWithManyFiles(b *testing.B) {
	files := texts{}
	for i := range 20_000 {
		files[fmt.Sprintf("data/users/%d.json", i)] = fmt.Sprintf(`{"id":%d}`, i)
	}
	n, r := running(b, files)
	for b.Loop() {
		r.Close(b.Context(), true)
		r = n.start("")
	}
}
