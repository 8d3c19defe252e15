package pack

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/git-pkgs/gitignore"

	"github.com/botnode/botnode/internal/textfile"
)

// ignores are the rules of the .gitignore files that have been read.
type ignores struct {
	rules *gitignore.Matcher
	// prefix is the path of the bot's folder, from the highest folder whose rules count.
	prefix string
}

// parentIgnores reads the rules above a folder, up to the root of its repository if it has one.
func parentIgnores(dir string) (*ignores, error) {
	top := dir
	var names []string
	for !exists(filepath.Join(top, ".git")) && filepath.Dir(top) != top {
		names = slices.Insert(names, 0, filepath.Base(top))
		top = filepath.Dir(top)
	}
	g := &ignores{rules: gitignore.New(""), prefix: path.Join(names...)}
	for i, name := range names {
		text, err := readIgnore(top)
		if err != nil {
			return nil, err
		}
		g.rules.AddPatterns(withoutRulesFor(path.Join(names[i:]...), text), path.Join(names[:i]...))
		top = filepath.Join(top, name)
	}
	return g, nil
}

// withoutRulesFor drops the lines that ignore a whole folder, if the text does. Whoever deploys dist wants its files.
func withoutRulesFor(dir string, text []byte) []byte {
	hides := func(lines []byte) bool {
		rules := gitignore.New("")
		rules.AddPatterns(lines, "")
		return rules.MatchPath(dir, true)
	}
	if !hides(text) {
		return text
	}
	return bytes.Join(slices.DeleteFunc(slices.Collect(bytes.Lines(text)), hides), nil)
}

// enter reads the rules of a folder, which has a name in the release.
func (g *ignores) enter(local, name string) error {
	text, err := readIgnore(local)
	if name == "." {
		name = ""
	}
	g.rules.AddPatterns(text, path.Join(g.prefix, name))
	return err
}

func (g *ignores) match(name string, isDir bool) bool {
	return g.rules.MatchPath(path.Join(g.prefix, name), isDir)
}

// readIgnore also takes UTF-16, which PowerShell's > writes.
func readIgnore(dir string) ([]byte, error) {
	raw, err := os.ReadFile(filepath.Join(dir, ".gitignore"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return io.ReadAll(textfile.Reader(bytes.NewReader(raw)))
}

// Commit returns git's commit of a folder, with "-dirty" if the folder differs from it. It is "" without git, a
// repository or a commit.
func Commit(ctx context.Context, dir string) string {
	git := func(args ...string) ([]byte, error) {
		return exec.CommandContext(ctx, "git", append([]string{"--no-optional-locks", "-C", dir}, args...)...).Output()
	}
	head, err := git("rev-parse", "--verify", "--short=12", "HEAD")
	if err != nil {
		return ""
	}
	commit := strings.TrimSpace(string(head))
	if changes, err := git("status", "--porcelain", "--untracked-files=normal", "."); err != nil || len(changes) > 0 {
		commit += "-dirty"
	}
	return commit
}
