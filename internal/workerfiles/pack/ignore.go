package pack

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/git-pkgs/gitignore"

	"github.com/botnode/botnode/internal/input/textfile"
)

// ignores are the rules of the .gitignore files that have been read.
type ignores struct {
	rules *gitignore.Matcher
	// prefix is the path of the bot's folder, as seen from the highest folder whose rules count.
	prefix string
	// inRepository says that the bot's folder is a repository, or is inside one.
	inRepository bool
}

// parentIgnores reads the .gitignore files in the folders above dir, up to the root of its repository, and that
// repository's other rules. Without a repository it goes up to the root of the file system.
func parentIgnores(ctx context.Context, dir string) (*ignores, error) {
	top := dir
	var names []string
	for !isRepository(top) && filepath.Dir(top) != top {
		names = slices.Insert(names, 0, filepath.Base(top))
		top = filepath.Dir(top)
	}
	g := &ignores{rules: gitignore.New(""), prefix: path.Join(names...), inRepository: isRepository(top)}
	if g.inRepository && top != dir {
		g.rules.AddPatterns(withoutRulesFor(g.prefix, excludesOf(ctx, top)), "")
	}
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

// withoutRulesFor returns the text of a .gitignore without the lines that ignore the whole folder dir. A user who
// deploys an ignored folder, such as dist, wants its files.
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

// enter reads the rules of a folder. local is the folder's path on the disk, and name its path in the release.
func (g *ignores) enter(ctx context.Context, local, name string) error {
	text, err := readIgnore(local)
	if name == "." {
		name = ""
	}
	if isRepository(local) {
		g.rules.AddPatterns(excludesOf(ctx, local), path.Join(g.prefix, name))
	}
	g.rules.AddPatterns(text, path.Join(g.prefix, name))
	return err
}

func (g *ignores) match(name string, isDir bool) bool {
	return g.rules.MatchPath(path.Join(g.prefix, name), isDir)
}

// readIgnore returns the text of a folder's .gitignore, or nil if it has none. It also accepts UTF-16, which the > of
// PowerShell writes.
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
