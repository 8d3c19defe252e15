package botfiles

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// This file is about the links that stand in the home for moved files, and about what the owner may do to them.

const gitTimeout = 5 * time.Second

// wayTo returns the target of the home's link to a file that was moved into the release in dir. It is relative, so that
// the link holds wherever the home is seen, as on the host of a container.
func (m *Mover) wayTo(dir, name string) string {
	way, _ := filepath.Rel(filepath.Dir(filepath.Join(m.home, name)), filepath.Join(dir, name)) // both are absolute
	return way
}

// removeDeadLink removes the home's link to a moved file if the release's folder has been deleted with that file. The
// bot couldn't create the file anew through such a link. It reports whether the link is gone.
func (m *Mover) removeDeadLink(name string) bool {
	at := filepath.Join(m.home, name)
	way, err := os.Readlink(at)
	if err != nil {
		return false
	}
	dir, hasSameName := strings.CutSuffix(filepath.Join(filepath.Dir(at), way), "/"+name)
	isDead := hasSameName && fileset.Within(dir, m.store) && !HoldsFiles(dir)
	if !isDead {
		return false
	}
	for _, journal := range fileset.Journals(name) {
		m.removeDeadLink(journal)
	}
	return remove(at) == nil
}

// isEdited reports whether the owner has replaced the home's link with a newer version of the file at used.
//
// A file that git has checked out is no edit. git takes the link for a change, so `git stash` puts the committed
// version there, and keeps only the link. isEdited dates such a file back, so that git is asked only once.
func (m *Mover) isEdited(name, used string) bool {
	home := filepath.Join(m.home, name)
	if !isNewerFile(home, used) {
		return false
	}
	// A tracked file is listed with H, and once more with C if it differs from git's version.
	if out, _ := m.listWithGit("-t", "--cached", "--modified", "--", name); out != "H "+name+"\x00" {
		return true
	}
	if info, err := os.Lstat(used); err == nil {
		_ = os.Chtimes(home, time.Time{}, info.ModTime().Add(-time.Second)) // at worst git is asked again
	}
	return false
}

// listWithGit returns the output of `git ls-files` in the home. It fails if the home is no repository.
func (m *Mover) listWithGit(args ...string) (string, error) {
	if _, err := os.Lstat(filepath.Join(m.home, ".git")); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(context.Background(), gitTimeout)
	defer cancel()
	list := []string{"-C", m.home, "-c", "core.fsmonitor=false", "--literal-pathspecs", "ls-files", "-z"}
	out, err := exec.CommandContext(ctx, "git", append(list, args...)...).Output()
	return string(out), err
}
