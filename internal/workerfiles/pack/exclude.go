package pack

import (
	"bytes"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/input/textfile"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

const (
	dotEnv = ".env"
	// whyLocal is the reason for leaving out a path such as node_modules. The user isn't told of these paths, since
	// nobody expects them in a release.
	whyLocal = "it belongs to this machine, and each node makes what it needs"
	// maxKeyFile is the size, in bytes, up to which a file is searched for botnode's tokens and keys.
	maxKeyFile = 4 << 10
)

// credential matches what --out writes for an admin token, a join token or a backup key.
var credential = regexp.MustCompile(`^bn(admin|join|backup)\.\S+\.[\w-]{32,}(\s|$)`)

// excluded returns why a path is left out of a release, whatever .gitignore says. It returns "" if the path may be
// packed.
func (p *packer) excluded(name string, info fs.FileInfo) string {
	switch local := p.local(name); {
	case belongsToMachine(local, info):
		return whyLocal
	case slices.Contains(p.Absent, name):
		return whyAbsent(name)
	case fileset.Covers(p.Replicated, name):
		return "the nodes have it as a replicated file, so only `botnode files put " + name + "` replaces it"
	case fileset.Covers(p.Written, name):
		return "the bot has written it"
	case info.Name() == dotEnv:
		return "it may have secrets; `botnode files put " + name + "` sends it"
	case !info.IsDir() && filekind.Is(name, filekind.EnvVariant) && !slices.Contains(p.Include, name):
		return "it may have secrets; `botnode files put .env --from " + name + "` sends it as .env, and `--include " +
			name + "` as code"
	case info.IsDir() && isDataDir(local):
		return "it is a node's data directory"
	case info.IsDir(), info.Mode()&fs.ModeSymlink != 0:
		return ""
	case !info.Mode().IsRegular():
		return "it is not a regular file"
	case os.SameFile(info, p.token), IsCredential(local, info):
		return "it has a token or a key of the cluster"
	case strings.HasSuffix(name, ".backup") && backupfile.IsBackup(local):
		return "it is a backup of a cluster"
	}
	return ""
}

// belongsToMachine reports whether a path has a name such as node_modules, or is a virtual environment of Python under
// any name.
func belongsToMachine(local string, info fs.FileInfo) bool {
	if filekind.Is(info.Name(), filekind.Local) {
		return true
	}
	return !info.Mode().IsRegular() && exists(filepath.Join(local, "pyvenv.cfg"))
}

func whyAbsent(name string) string {
	return "it is a replicated path, but the cluster doesn't have it yet; `botnode files put " + name + "` sends it"
}

// isDataDir reports whether a folder is a node's data directory. The name node.json alone doesn't show that, since a
// bot may have such a file for its Lavalink node.
func isDataDir(dir string) bool {
	return exists(filepath.Join(dir, "node.lock")) ||
		bytes.Contains(smallText(filepath.Join(dir, "node.json")), []byte(`"incarnation"`))
}

// smallText returns the contents of a small text file, and nothing for any other file.
func smallText(file string) []byte {
	text, _ := textfile.Read(file, maxKeyFile) // a file that can't be read so isn't one of botnode's
	return text
}

func exists(file string) bool {
	_, err := os.Lstat(file)
	return err == nil
}

// IsCredential reports whether a file has an admin token, a join token or a backup key.
func IsCredential(path string, info fs.FileInfo) bool {
	return info.Size() <= maxKeyFile && mayBeCredential(path) && credential.Match(smallText(path))
}

// mayBeCredential rules out most files by their first bytes, which is much cheaper than decoding them. A credential has
// "bn" there, perhaps after a byte-order mark, and in UTF-16 with a zero between the letters.
func mayBeCredential(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }() // it was only read
	start := make([]byte, 8)
	_, _ = io.ReadFull(f, start) // a shorter file is no credential
	return bytes.Contains(start, []byte("bn")) || bytes.Contains(start, []byte("b\x00n"))
}
