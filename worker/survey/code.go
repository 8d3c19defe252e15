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

	"github.com/botnode/botnode/internal/workerfiles/filekind"
)

// maxCode bounds the code that is hashed, in bytes.
const maxCode = 64 << 20

// hashes caches the hash of each code file from the last look at the folder, so that only changed files are read again.
type hashes map[version]uint64

// version identifies one version of a file without reading it.
type version struct {
	path    string
	size    int64
	changed int64 // the file's change time, in Unix nanoseconds
}

// of returns one hash of all code in a folder. The status compares the hashes of the nodes, to warn if their code
// differs. Line ends don't count. The result is "" if the folder has no code, or too much.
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
			raw, _ := os.ReadFile(v.path) // if this fails, the program can't read the file either
			sum = xxh3.Hash(bytes.ReplaceAll(raw, []byte("\r\n"), []byte("\n")))
		}
		next[v] = sum
		_, _ = fmt.Fprintf(all, "%s\x00%016x", name, sum)
	}
	*h = next
	return fmt.Sprintf("%012x", all.Sum64()>>16)
}

func isCode(name string) bool { return filekind.Is(name, filekind.Source|filekind.Manifest) }

// code returns the paths of the folder's sources and manifests, sorted. A build's output counts only if there is no
// other source, because a node that hasn't run the bot yet may not have built it.
func (f *folder) code() []string {
	var names, built []string
	for name := range f.files {
		isHidden := strings.HasPrefix(filepath.Base(name), ".")
		if !isCode(name) || isHidden {
			continue
		}
		if filekind.Is(name, filekind.BuildFolder) {
			built = append(built, name)
		} else {
			names = append(names, name)
		}
	}
	isSource := func(name string) bool { return filekind.Is(name, filekind.Source) }
	if !slices.ContainsFunc(names, isSource) {
		names = append(names, built...)
	}
	slices.Sort(names)
	return names
}

var (
	// commandWord matches a word of a command line, without the shell's operators and quotes.
	commandWord = regexp.MustCompile(`[^\s;&|'"()]+`)
	// launcher matches programs that run what they find in their working directory.
	launcher = regexp.MustCompile(`^(node(js|mon)?|p?np[mx]|yarn|bun|tsx|ts-node|pm2.*|python[\d.]*|uv|poetry|pipenv)$`)
)

// HasProgram guesses whether a folder has the code that a command is meant to run, such as bot.js for `node bot.js`. If
// it hasn't, the node waits for a deploy. The caller has checked that the command's executable exists.
func HasProgram(dir string, command []string) bool {
	dir = resolve(dir)
	exists := func(name string) bool {
		if !filepath.IsAbs(name) {
			name = filepath.Join(dir, name)
		}
		_, err := os.Stat(name)
		return err == nil
	}
	isScript := func(name string) bool { return filekind.Is(name, filekind.Source|filekind.Script) }
	// If an argument names a script, that script decides. The last one is the program, since preloads come before it.
	for _, arg := range slices.Backward(command[1:]) {
		if !isScript(arg) {
			continue
		}
		looksLikePath := !strings.ContainsAny(arg, " =") // and not like a shell's command line, or an option
		if exists(arg) || looksLikePath {
			return exists(arg)
		}
	}
	// Otherwise any word may name a script or a Python module, also inside the argument of `sh -c`.
	needsCode := false
	for _, word := range commandWord.FindAllString(strings.Join(command, " "), -1) {
		module := strings.ReplaceAll(word, ".", "/")
		namesScript := isScript(word) && exists(word)
		if namesScript || exists(module+"/__main__.py") || exists(module+".py") {
			return true
		}
		needsCode = needsCode || isScript(word) || launcher.MatchString(filepath.Base(word))
	}
	hasCode := slices.ContainsFunc(readDir(dir, maxEntries), func(e os.DirEntry) bool { return isCode(e.Name()) })
	return hasCode || !needsCode
}
