// Package project remembers the cluster of a bot's folder. The project file in that folder names the hosts, and is fit
// to commit. The secrets are in a private folder of the user's, together with the hosts that they were made for.
//
// A project file may come from a stranger, so it is never enough to make a host trusted.
package project

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/input/textfile"
	"github.com/botnode/botnode/internal/input/userinput"
	"github.com/botnode/botnode/internal/storage/durable"
)

// FileName is the name of the project file.
const FileName = "botnode-project.yaml"

// The limits of the project file and of the file of secrets, in bytes. The latter has the variables of a bot in Go.
const (
	maxFile    = 64 << 10
	maxSecrets = 4 << 20
)

// ErrNoFile means that a folder has no project file.
var ErrNoFile = errors.New("there is no " + FileName)

// validID matches a project's id, which becomes the name of a folder.
var validID = regexp.MustCompile(`^[a-z0-9]{8,64}$`)

// File is a project file.
type File struct {
	Dir string // the bot's folder, which has the file
	// ID names the project's private folder. It isn't secret, and it stays when the hosts or the cluster are replaced.
	ID      string
	Hosts   []ssh.Host
	Command []string // the bot's command on the hosts; nothing runs it on this machine
	// Folders are in each release, even if they are empty, since the bot writes into them.
	Folders []string
	// InGo says that the folder is the main package of a bot of the Go framework, which has no command.
	InGo bool
}

// fileFields is the YAML of a File.
type fileFields struct {
	ID      string   `yaml:"id"`
	Hosts   []string `yaml:"hosts"`
	Command []string `yaml:"command"`
	Folders []string `yaml:"folders"`
	InGo    bool     `yaml:"go"`
}

// New returns a project with a new id, for the folder dir. It writes nothing.
func New(dir string) *File { return &File{Dir: dir, ID: strings.ToLower(rand.Text()[:16])} }

// Find reads the project file of dir, or of the nearest folder above dir that has one. It may return ErrNoFile.
func Find(dir string) (*File, error) {
	folder, found := FolderOf(dir)
	if !found {
		return nil, ErrNoFile
	}
	return Read(folder)
}

// FolderOf returns the folder whose file Find reads, as an absolute path.
func FolderOf(dir string) (folder string, found bool) {
	dir, err := filepath.Abs(dir)
	if err != nil { // the working directory has been removed
		return "", false
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, FileName)); !meansNoFile(err) {
			return dir, true
		}
		if dir == filepath.Dir(dir) {
			return "", false
		}
		dir = filepath.Dir(dir)
	}
}

// meansNoFile is also true for a folder that the user can't look into, which isn't the user's project.
func meansNoFile(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission)
}

// Read reads the project file of dir. It may return ErrNoFile.
func Read(dir string) (*File, error) {
	f := &File{Dir: dir}
	info, err := os.Stat(f.Path())
	if meansNoFile(err) {
		return nil, ErrNoFile
	}
	if err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", f.Path())
	}
	text, err := textfile.Read(f.Path(), maxFile)
	if err != nil {
		return nil, err
	}
	if err := f.parse(text); err != nil {
		if line, why := userinput.Where(err); line > 0 {
			return nil, fmt.Errorf("%s:%d: %s", f.Path(), line, why)
		}
		return nil, fmt.Errorf("%s: %w", f.Path(), err)
	}
	return f, nil
}

// IDIn returns the id in the contents of a project file, or "" if they aren't valid.
func IDIn(contents io.Reader) string {
	var f File
	text, err := io.ReadAll(io.LimitReader(contents, maxFile))
	if err != nil || f.parse(text) != nil {
		return ""
	}
	return f.ID
}

func (f *File) parse(text []byte) error {
	root, err := userinput.Parse(text)
	if err != nil {
		return err
	}
	var fields fileFields
	if root != nil {
		if err := userinput.Decode(root, &fields); err != nil {
			return err
		}
	}
	f.ID = fields.ID
	f.Command = fields.Command
	f.Folders = fields.Folders
	f.InGo = fields.InGo
	if f.Hosts, err = ssh.ParseHosts(fields.Hosts); err != nil {
		return err
	}
	return f.check()
}

func (f *File) check() error {
	if !validID.MatchString(f.ID) {
		return errors.New("the id is missing, or isn't 8 to 64 small letters and digits: " +
			"restore the line that `botnode setup` wrote")
	}
	if len(f.Hosts) == 0 {
		return errors.New("no hosts are listed: add a line such as `hosts: [root@10.0.0.1]`")
	}
	if f.InGo && len(f.Command) > 0 {
		return errors.New("a bot of the Go framework has no command: remove the line `go` or the line `command`")
	}
	return nil
}

// Path returns the path of the file.
func (f *File) Path() string { return filepath.Join(f.Dir, FileName) }

// Save writes the file atomically.
func (f *File) Save() error {
	if err := f.check(); err != nil {
		return fmt.Errorf("%s: %w", f.Path(), err)
	}
	text := "# Written by `botnode setup`. This file has no secrets: commit it.\n" +
		"id: " + strconv.Quote(f.ID) + "\n" +
		"hosts: " + list(ssh.Texts(f.Hosts)) + "\n"
	if f.InGo {
		text += "go: true\n"
	} else {
		text += "command: " + list(f.Command) + "\n"
	}
	if len(f.Folders) > 0 {
		text += "folders: " + list(f.Folders) + "\n"
	}
	if err := durable.WriteFile(f.Dir, FileName, []byte(text)); err != nil {
		return err
	}
	return os.Chmod(f.Path(), 0o644) //nolint:gosec // like any other file of a repository
}

// list writes texts as a YAML list on one line. YAML reads all of Go's escapes in double quotes.
func list(texts []string) string {
	quoted := make([]string, 0, len(texts))
	for _, text := range texts {
		quoted = append(quoted, strconv.Quote(text))
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}
