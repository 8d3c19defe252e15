package survey

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/zeebo/xxh3"
)

// maxCode bounds the code that is hashed, in bytes.
const maxCode = 64 << 20

// hashes are those of the last look, so that only changed files are read.
type hashes map[version]uint64

type version struct {
	path          string
	size, changed int64
}

// of returns a hash of a folder's code; "" if it has none, or too much.
func (h *hashes) of(f *folder) string {
	names := f.code()
	size := int64(0)
	for _, name := range names {
		size += f.files[name].Size()
	}
	if !f.complete || len(names) == 0 || size > maxCode {
		return ""
	}
	all := xxh3.New()
	next := make(hashes, len(names))
	for _, name := range names {
		info := f.files[name]
		v := version{filepath.Join(f.dir, name), info.Size(), changeTime(info).UnixNano()}
		sum, known := (*h)[v]
		if !known {
			raw, _ := os.ReadFile(v.path) // then the program can't read it either
			sum = xxh3.Hash(bytes.ReplaceAll(raw, []byte("\r\n"), []byte("\n")))
		}
		next[v] = sum
		_, _ = fmt.Fprintf(all, "%s\x00%016x", name, sum)
	}
	*h = next
	return fmt.Sprintf("%012x", all.Sum64()>>16)
}

// code returns the sources and manifests, sorted. A build's output counts only if there is no other source: a node that
// hasn't run the bot may not have built it.
func (f *folder) code() []string {
	var names, built []string
	for name := range f.files {
		switch {
		case !isCode(name), strings.HasPrefix(filepath.Base(name), "."):
		case builtDir.MatchString(name):
			built = append(built, name)
		default:
			names = append(names, name)
		}
	}
	if !slices.ContainsFunc(names, isSource) {
		names = append(names, built...)
	}
	slices.Sort(names)
	return names
}

var (
	commandWord = regexp.MustCompile(`[^\s;&|'"()]+`)
	// launcher matches programs that run what they find in their working directory.
	launcher = regexp.MustCompile(`^(node(js|mon)?|p?np[mx]|yarn|bun|tsx|ts-node|pm2.*|python[\d.]*|uv|poetry|pipenv)$`)
)

// HasProgram guesses whether a command whose executable exists finds something to run in a folder.
func HasProgram(dir string, command []string) bool {
	dir = resolve(dir)
	exists := func(name string) bool {
		if !filepath.IsAbs(name) {
			name = filepath.Join(dir, name)
		}
		_, err := os.Stat(name)
		return err == nil
	}
	isScript := func(name string) bool { return isSource(name) || filepath.Ext(name) == ".sh" }
	for _, arg := range slices.Backward(command[1:]) { // preloads come first
		if isScript(arg) && (exists(arg) || !strings.ContainsAny(arg, " =")) {
			return exists(arg)
		}
	}
	needsCode := false
	for _, word := range commandWord.FindAllString(strings.Join(command, " "), -1) {
		module := strings.ReplaceAll(word, ".", "/")
		if isScript(word) && exists(word) || exists(module+"/__main__.py") || exists(module+".py") {
			return true
		}
		needsCode = needsCode || isScript(word) || launcher.MatchString(filepath.Base(word))
	}
	hasCode := slices.ContainsFunc(readDir(dir, maxEntries), func(e os.DirEntry) bool { return isCode(e.Name()) })
	return hasCode || !needsCode
}
