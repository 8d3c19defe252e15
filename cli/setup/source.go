package setup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/filetar"
	"github.com/botnode/botnode/internal/workerfiles/pack"
)

// source is a folder with the bot's data and secrets. It is only ever read.
type source interface {
	fmt.Stringer
	// list returns the folder's files and empty folders. It doesn't enter folders such as node_modules.
	list(ctx context.Context) ([]fileInfo, error)
	// load reads files and folders, with the journals of databases. It leaves out the paths that don't exist.
	load(ctx context.Context, paths []string) (fileset.Set, error)
}

// fileInfo describes a file of a source.
type fileInfo struct {
	name    string
	size    int64
	changed time.Time
	// isFolder says that it is an empty folder, or one that wasn't entered.
	isFolder bool
	// isUnfit says that it can't be read, or that it is a token, a key or a backup of a cluster.
	isUnfit bool
}

func (f fileInfo) equal(other fileInfo) bool {
	return f.name == other.name && f.size == other.size && f.changed.Equal(other.changed)
}

// localFolder is a folder on this computer.
type localFolder string

// String implements fmt.Stringer.
func (localFolder) String() string { return "this folder" }

func (dir localFolder) list(context.Context) ([]fileInfo, error) { return dir.listIn("") }

// listIn lists a folder, whose name is empty or ends in a slash.
func (dir localFolder) listIn(folder string) (files []fileInfo, err error) {
	entries, err := os.ReadDir(filepath.Join(string(dir), filepath.FromSlash(folder)))
	for _, entry := range entries {
		file := dir.describe(folder+entry.Name(), entry.IsDir())
		if file.isFolder && !filekind.Is(file.name, filekind.Local) {
			below, err := dir.listIn(file.name + "/")
			if file.isUnfit = err != nil; len(below) > 0 {
				files = append(files, below...)
				continue
			}
		}
		files = append(files, file)
	}
	return files, err
}

func (dir localFolder) describe(name string, isFolder bool) fileInfo {
	local := filepath.Join(string(dir), filepath.FromSlash(name))
	info, err := os.Stat(local)
	if err != nil {
		return fileInfo{name: name, isUnfit: true}
	}
	file := fileInfo{name: name, changed: info.ModTime(), isFolder: isFolder, isUnfit: !info.IsDir()}
	if info.Mode().IsRegular() {
		isBackup := strings.HasSuffix(name, ".backup") && backupfile.IsBackup(local)
		file.size = info.Size()
		file.isUnfit = isBackup || pack.IsCredential(local, info)
	}
	return file
}

func (dir localFolder) load(_ context.Context, paths []string) (fileset.Set, error) {
	files := fileset.Changes{}
	for _, name := range paths {
		set, err := pack.Load(filepath.Join(string(dir), filepath.FromSlash(name)), name)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fileset.Set{}, err
		}
		for f := range set.All() {
			files[f.Path] = f
		}
		if set.Len() > 0 && set.Get(name) == nil { // or the cluster would take each file for a path of its own
			files[name] = &fileset.File{Path: name, Kind: fileset.Folder}
		}
	}
	return fileset.Set{}.With(files), nil
}

// Folder is a folder on another machine.
type Folder struct {
	Host ssh.Host
	Dir  string
	// usesSudo says that list has read the folder through sudo.
	usesSudo bool
	layout
}

// folderForm matches [USER@]HOST[:PORT]:DIR. A host has colons only between brackets.
var folderForm = regexp.MustCompile(`^((?:[^:\[]|\[[^\]]*\])+(?::\d+)?):(.+)$`)

// ParseFolder reads [USER@]HOST[:PORT]:DIR. A relative DIR begins at the user's home.
func ParseFolder(text string) (*Folder, error) {
	parts := folderForm.FindStringSubmatch(text)
	if parts == nil {
		return nil, errors.New("expected [USER@]HOST:DIR, such as me@old:/home/me/bot, or . for this folder")
	}
	h, err := ssh.ParseHost(parts[1])
	return &Folder{Host: h, Dir: strings.TrimPrefix(parts[2], "~/")}, err
}

// String implements fmt.Stringer.
func (f *Folder) String() string { return f.Host.String() + ":" + f.Dir }

// run runs a script as root if it can, because only root sees the processes of other users.
func (f *Folder) run(ctx context.Context, s ssh.Script, input string) error {
	s.Root = true
	s.Stdin = strings.NewReader(input)
	err := ssh.Run(ctx, f.Host, s)
	if errors.Is(err, ssh.ErrNoRoot) {
		s.Root = false
		s.Stdin = strings.NewReader(input)
		err = ssh.Run(ctx, f.Host, s)
	}
	if err != nil {
		return fmt.Errorf("--from: %w", err)
	}
	return nil
}

// listOwn, sumsOfOwn and loadOwn disregard the mounts.
func (f *Folder) listOwn(ctx context.Context) (files []fileInfo, err error) {
	if err := ssh.Greet(ctx, f.Host); err != nil {
		return nil, fmt.Errorf("--from: %w", err)
	}
	out, err := f.look(ctx, script("list"), "")
	if err != nil {
		return nil, err
	}
	for line := range strings.SplitSeq(out, "\x00") {
		f.usesSudo = f.usesSudo || line == "sudo"
		if words := strings.SplitN(line, " ", 4); len(words) == 4 && len(words[0]) == 1 {
			size, _ := strconv.ParseInt(words[1], 10, 64) // find has printed both numbers
			changed, _ := time.ParseDuration(words[2] + "s")
			files = append(files, fileInfo{
				name: words[3], size: size, changed: time.Unix(0, 0).Add(changed),
				isFolder: words[0] == "d", isUnfit: words[0] == "-",
			})
		}
	}
	return files, nil
}

func (f *Folder) sumsOfOwn(ctx context.Context, names []string) (map[string]string, error) {
	var input strings.Builder
	for _, name := range names {
		input.WriteString("./" + name + "\x00")
	}
	out, err := f.look(ctx, script("sums"), input.String())
	sums := map[string]string{}
	for line := range strings.SplitSeq(out, "\n") {
		sum, name, _ := strings.Cut(line, "  ./")
		sums[name] = sum
	}
	return sums, err
}

// oldBot finds the bot on the folder's host. mark is the input of scripts/rivals.sh.
func (f *Folder) oldBot(ctx context.Context, mark string) (oldBot, error) {
	out, err := f.look(ctx, script("rivals", "starters", "from"), mark)
	return readOldBot(out), err
}

// look runs a script that describes the folder, and returns what it prints.
func (f *Folder) look(ctx context.Context, text, input string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	var out boundedBuffer
	err := f.run(ctx, ssh.Script{Text: text, Args: []string{f.Dir}, Stdout: &out}, input)
	return out.text.String(), err
}

// withPaths returns the arguments of scripts/links.sh.
func (f *Folder) withPaths(paths []string) []string {
	args := []string{f.Dir}
	for _, name := range paths {
		args = append(append(args, name), fileset.Journals(name)...)
	}
	return args
}

func (f *Folder) loadOwn(ctx context.Context, paths []string) (fileset.Set, error) {
	if len(paths) == 0 {
		return fileset.Set{}, nil
	}
	archive, w := io.Pipe()
	done := make(chan error, 1)
	go func() {
		done <- f.run(ctx, ssh.Script{Text: script("links", "fetch"), Args: f.withPaths(paths), Stdout: w}, "")
		_ = w.Close() // it can't fail
	}()
	set, err := filetar.Read(archive, fileset.Set{}, fileset.MaxBytes)
	_ = archive.Close() // it can't fail
	if runErr := <-done; runErr != nil && !errors.Is(err, fileset.ErrTooLarge) {
		return fileset.Set{}, runErr
	}
	if err != nil {
		return fileset.Set{}, fmt.Errorf("%s: %w", f, err)
	}
	return set, nil
}
