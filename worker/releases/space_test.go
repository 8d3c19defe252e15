//go:build unix

package releases

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/worker"
)

// awaitFolders waits until the store has the folders of just these releases.
func (b *bed) awaitFolders(numbers ...string) {
	b.Helper()
	wait.For(b, "only some releases are installed", func() error {
		var got []string
		for _, folder := range b.in.store.list() {
			if number, _, ok := strings.Cut(folder, "-"); ok && number != "deps" {
				got = append(got, number)
			}
		}
		return wait.That(slices.Equal(got, numbers), "%q, want %q", got, numbers)
	})
}

func TestOnlyReleasesThatMayRunSoonStayInstalled(t *testing.T) {
	b := newBed(t)
	for _, version := range []string{"1", "2", "3", "4"} {
		b.deploy(files{"bot.js": version}, plain)
		b.serve()
	}
	b.awaitFolders("3", "4")

	b.node.Must(t, &fsm.Rollback{Bot: "b", Rev: b.in.view().rev, Release: 1})
	b.expect(b.place(1).Dir, files{"bot.js": "1"})
	b.awaitFolders("1", "4")
}

func TestAFolderWithTheBotsFilesStays(t *testing.T) {
	b := newBed(t)
	first := b.deploy(bot, plain)
	b.serve()
	b.write(filepath.Dir(first), "moved.json", "{}")
	b.write(first, "xp.json", "7")

	b.must(os.Remove(filepath.Join(filepath.Dir(first), recordFile)))
	if _, err := b.in.Open(t.Context(), &worker.Place{Release: 1}); err == nil {
		t.Fatal("a copy starts in an incomplete folder")
	}
	b.await(1, fsm.InstallFailed)
	for range 3 {
		b.deploy(bot, plain)
		b.serve()
	}
	b.awaitFolders("1", "3", "4")
	b.expect(first, files{"xp.json": "7"})

	b.must(os.Remove(filepath.Join(filepath.Dir(first), "moved.json")))
	b.in.askForTidy()
	b.awaitFolders("3", "4")
}

func TestAnInstallLeavesRoomForTheBot(t *testing.T) {
	const large = `mkdir node_modules; dd if=/dev/zero of=node_modules/a bs=1048576 count=3`
	for name, tt := range map[string]struct{ free, build, why string }{
		"the disk is full":       {"150", `touch "$H/built"`, "150 MiB are free"},
		"the copy wouldn't fit":  {"202", `touch "$H/built"`, "needs 4 MiB"},
		"a build fills the disk": {"900", `echo 199 >"$H/free"; exec sleep 300`, "199 MiB are free"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBed(t)
			b.deploy(bot, fsm.ReleaseInfo{Install: large})
			b.write(b.home, "free", tt.free)
			b.serve()
			got := b.await(b.send(bot, fsm.ReleaseInfo{Install: large, Build: tt.build}), fsm.InstallFailed)
			if !strings.Contains(got.Why, tt.why) || exists(filepath.Join(b.home, "built")) {
				t.Errorf("%+v", got)
			}
			b.awaitFolders("1")
		})
	}
}
