package released

import (
	"strings"
	"testing"
)

// TestReleasedSavedFilesComeBack: a process of today's program runs the deployed code by its own command, with its
// variables and settings, and `botnode files restore` gives it files that the released program has saved.
//
// Those files may be older than 7 days. They are still there, since a node drops none in its first five minutes.
func TestReleasedSavedFilesComeBack(t *testing.T) {
	t.Parallel()
	for _, folder := range foldersNamed(t, "settings") {
		t.Run(releaseOf(folder)+"/directory", func(t *testing.T) {
			t.Parallel()
			c := newMachine(t)
			c.startOnDirectoryOf(t, folder)
			c.serves(3, "after, hello", "saved-1, before, saved-4, after")
			c.getsBack("saved-6",
				"release after, hello; JSON: put, saved-6; SQLite: saved-1, before, saved-4, saved-5, saved-6")
			c.getsBack("saved-1", "release after, hello; JSON: saved-1; SQLite: saved-1")
			c.showsSettings("worker_reruns crash", "worker_max_memory 2GiB")
		})
		t.Run(releaseOf(folder)+"/backup", func(t *testing.T) {
			t.Parallel()
			c := newMachine(t, "--hold-bots")
			c.startFromBackup(folder)
			c.serves(1, "first, hello", "saved-1, before")
			c.getsBack("saved-2", "release first, hello; JSON: saved-2; SQLite: saved-1, before")
			c.showsSettings("worker_reruns never", "worker_max_memory 1GiB")
		})
	}
}

// getsBack restores saved files, and waits until the bot has answered with the notes in them.
func (c machine) getsBack(name, answer string) {
	c.T.Helper()
	c.OK("joe", "files", "restore", "--yes", name)
	c.Answered(c.Say(0, "!notes"), answer)
}

func (c machine) showsSettings(lines ...string) {
	c.T.Helper()
	settings := strings.Join(strings.Fields(c.OK("joe", "config", "get")), " ")
	c.Wants("the settings", 0, 0, settings, lines...)
}
