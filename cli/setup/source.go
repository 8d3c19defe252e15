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
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/filekind"
	"github.com/botnode/botnode/internal/fileset"
	"github.com/botnode/botnode/internal/filetar"
	"github.com/botnode/botnode/internal/pack"
	"github.com/botnode/botnode/internal/ssh"
)

// source is a folder with the bot's data and secrets. It is only ever read.
type source interface {
	fmt.Stringer
	// list returns the folder's files, without dependencies, and the processes of the bot that run there.
	list(ctx context.Context) (files []string, rivals []rival, err error)
	// load reads files and folders, with the journals of databases. It leaves out the paths that don't exist.
	load(ctx context.Context, paths []string) (fileset.Set, error)
}

// localFolder is a folder on this computer.
type localFolder string

// String implements fmt.Stringer.
func (localFolder) String() string { return "this folder" }

func (dir localFolder) list(context.Context) (files []string, _ []rival, err error) {
	err = fs.WalkDir(os.DirFS(string(dir)), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return fs.SkipDir // a folder that can't be read can't be sent either
		case entry.IsDir() && name != "." && filekind.IsFolder(entry.Name(), filekind.Foreign):
			return fs.SkipDir
		case !entry.IsDir():
			files = append(files, name)
		}
		return nil
	})
	return files, nil, err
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
	}
	return fileset.Set{}.With(files), nil
}

// Folder is a folder on another machine.
type Folder struct {
	Host ssh.Host
	Dir  string
}

// folderForm matches [USER@]HOST[:PORT]:DIR. A host has colons only between brackets.
var folderForm = regexp.MustCompile(`^((?:[^:\[]|\[[^\]]*\])+(?::\d+)?):(.+)$`)

// ParseFolder reads [USER@]HOST[:PORT]:DIR. A relative DIR begins at the user's home.
func ParseFolder(text string) (*Folder, error) {
	parts := folderForm.FindStringSubmatch(text)
	if parts == nil {
		return nil, errors.New("expected [USER@]HOST:DIR, such as me@old:/home/me/bot")
	}
	h, err := ssh.ParseHost(parts[1])
	return &Folder{Host: h, Dir: strings.TrimPrefix(parts[2], "~/")}, err
}

// String implements fmt.Stringer.
func (f *Folder) String() string { return f.Host.String() + ":" + f.Dir }

// run runs a script as root if it can, because only root sees the processes of other users.
func (f *Folder) run(ctx context.Context, s ssh.Script) error {
	s.Root = true
	err := ssh.Run(ctx, f.Host, s)
	if errors.Is(err, ssh.ErrNoRoot) {
		s.Root = false
		err = ssh.Run(ctx, f.Host, s)
	}
	if err != nil {
		return fmt.Errorf("--from: %w", err)
	}
	return nil
}

func (f *Folder) list(ctx context.Context) (files []string, rivals []rival, err error) {
	if err := ssh.Greet(ctx, f.Host); err != nil {
		return nil, nil, fmt.Errorf("--from: %w", err)
	}
	var out boundedBuffer
	if err := f.run(ctx, ssh.Script{Text: script("rivals", "list"), Args: []string{f.Dir}, Stdout: &out}); err != nil {
		return nil, nil, err
	}
	processes, listing, _ := strings.Cut(out.text.String(), "\x00")
	for name := range strings.SplitSeq(listing, "\x00") {
		name = strings.TrimPrefix(name, "./")
		if name != "" && !filekind.Is(name, filekind.Foreign) {
			files = append(files, name)
		}
	}
	slices.Sort(files)
	return files, rivalsIn(processes), nil
}

func (f *Folder) load(ctx context.Context, paths []string) (fileset.Set, error) {
	if len(paths) == 0 {
		return fileset.Set{}, nil
	}
	args := []string{f.Dir}
	for _, name := range paths {
		args = append(append(args, name), fileset.Journals(name)...)
	}
	archive, w := io.Pipe()
	done := make(chan error, 1)
	go func() {
		done <- f.run(ctx, ssh.Script{Text: script("fetch"), Args: args, Stdout: w})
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
