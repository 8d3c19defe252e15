package pack

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"

	"github.com/botnode/botnode/internal/input/configfile"
)

// runGit returns what a git command prints in a folder. An error has the first line of git's complaint.
func runGit(ctx context.Context, dir string, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, "git", append([]string{"--no-optional-locks", "-C", dir}, args...)...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		complaint, _, _ := strings.Cut(string(exit.Stderr), "\n")
		err = fmt.Errorf("%w: %s", err, complaint)
	}
	return string(out), err
}

// Commit returns git's commit of a folder, with "-dirty" if the folder differs from it. It is "" without git, a
// repository or a commit.
func Commit(ctx context.Context, dir string) string {
	head, err := runGit(ctx, dir, "rev-parse", "--verify", "--short=12", "HEAD")
	if err != nil {
		return ""
	}
	commit := strings.TrimSpace(head)
	changes, err := runGit(ctx, dir, "status", "--porcelain", "--untracked-files=normal", ".")
	if err != nil || changes != "" {
		commit += "-dirty"
	}
	return commit
}

// isRepository reports whether a folder is the root of a repository, a worktree or a submodule.
func isRepository(dir string) bool { return exists(filepath.Join(dir, ".git")) }

// readTracked notes the files that git tracks in a folder of the release, and the folders that lead to them.
func (p *packer) readTracked(ctx context.Context, dir string) {
	list, err := runGit(ctx, p.local(dir), "ls-files", "-z", "--stage")
	if err != nil {
		p.Notes = append(p.Notes, fmt.Sprintf("git can't list the tracked files (%v), so all that .gitignore names "+
			"is left out; `--include PATH` sends such a file", err))
		return
	}
	for entry := range strings.SplitSeq(list, "\x00") {
		_, file, _ := strings.Cut(entry, "\t")
		name := path.Join(dir, file)
		p.modes[name], _, _ = strings.Cut(entry, " ")
		if p.modes[name] == submoduleMode && !isRepository(p.local(name)) {
			p.Notes = append(p.Notes,
				"the submodule "+name+" isn't checked out; `git submodule update --init` fetches it")
		}
		for ; name != dir; name = path.Dir(name) {
			p.tracked[name] = true
		}
	}
}

// excludesOf returns the rules of a repository that aren't in a .gitignore: the user's own, and then those of
// info/exclude, which take precedence.
func excludesOf(ctx context.Context, root string) []byte {
	own := configfile.Text(usersExcludes(ctx, root))
	return []byte(own + "\n" + configfile.Text(filepath.Join(commonGitDir(root), "info", "exclude")))
}

// usersExcludes returns the file with the rules that the user has for all repositories.
func usersExcludes(ctx context.Context, root string) string {
	if file, err := runGit(ctx, root, "config", "--path", "core.excludesFile"); err == nil {
		return resolveIn(root, strings.TrimSpace(file))
	}
	if dir := os.Getenv("XDG_CONFIG_HOME"); dir != "" {
		return filepath.Join(dir, "git", "ignore")
	}
	home, _ := os.UserHomeDir() // without a home, there is no such file
	return filepath.Join(home, ".config", "git", "ignore")
}

// commonGitDir returns the folder with a repository's settings. In a submodule or a worktree, .git is a file that names
// git's folder, and a worktree's folder names the one that all worktrees share.
func commonGitDir(root string) string {
	dir := filepath.Join(root, ".git")
	if target, ok := strings.CutPrefix(configfile.Text(dir), "gitdir:"); ok {
		dir = resolveIn(root, strings.TrimSpace(target))
	}
	return resolveIn(dir, strings.TrimSpace(configfile.Text(filepath.Join(dir, "commondir"))))
}

func resolveIn(dir, file string) string {
	if filepath.IsAbs(file) {
		return file
	}
	return filepath.Join(dir, file)
}
