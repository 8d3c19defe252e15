package start

import (
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"go.uber.org/zap"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/internal/input/userinput"
	"github.com/botnode/botnode/internal/storage/datakey"
	"github.com/botnode/botnode/internal/storage/durable"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/trust"
)

const gitIgnoreFile = ".gitignore"

// hideFromGit writes a .gitignore into a data directory, so that `git add` doesn't stage the directory, which by
// default is in the bot's repository. If the directory also has files of the user, only the node's files are ignored.
// An existing .gitignore is left unchanged.
func hideFromGit(dir string) error {
	if _, err := os.Lstat(filepath.Join(dir, gitIgnoreFile)); err == nil {
		return nil
	}
	text := "*"
	if holdsOtherFiles(dir) {
		text = "/" + strings.Join(ownFiles(), "\n/")
	}
	const head = "# botnode's keys and its users' messages belong in no repository and in no image.\n"
	return durable.WriteFile(dir, gitIgnoreFile, []byte(head+text+"\n"))
}

func ownFiles() []string {
	return append([]string{gitIgnoreFile, "node.lock", addonDir, node.StoodDownPrefix + "*"}, StateFiles...)
}

func holdsOtherFiles(dir string) bool {
	entries, _ := os.ReadDir(dir) // the node has opened it
	return slices.ContainsFunc(entries, func(e os.DirEntry) bool { return !slices.Contains(ownFiles(), e.Name()) })
}

// keyFiles returns the files from which a node reads secrets. Some may be "", or missing.
func (a *Starter) keyFiles(fs *pflag.FlagSet, f *input.File, dataDir string) []string {
	admins, _ := a.Env("BOTNODE_ADMIN_TOKEN_FILE")
	paths := []string{admins, filepath.Join(dataDir, datakey.FileName), filepath.Join(dataDir, trust.FileName)}
	for _, flag := range []string{
		"data-key-file", "token-file", "join-token-file", "http-tls-key", "proxy-tls-key", "alert-webhook-file",
	} {
		paths = append(paths, input.Text(fs, flag))
	}
	for _, bot := range f.Bots {
		if e, ok := bot["token_file"]; ok {
			path, _ := f.Words(e) // tokenOf has checked it
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// warnOfReadable warns of secret files that every user may read. Access for the file's group is assumed to be intended,
// because that is how systemd and Kubernetes provide secrets.
func warnOfReadable(log *zap.Logger, paths ...string) {
	if runtime.GOOS == "windows" { // on Windows, a file's mode doesn't say who may read it
		return
	}
	for _, path := range paths {
		path, _ = userinput.Home(path) // "" after an error
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && info.Mode()&0o004 != 0 {
			log.Warn("a file with a key or a token is readable by all users: run chmod o-r on it",
				zap.String("code", "key_file_readable"), zap.String("file", path))
		}
	}
}
