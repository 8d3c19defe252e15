package pack

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// A deploy may run in a node's own working directory. That folder has the bot's files beside the code, and while the
// bot runs in a release, symbolic links stand in for the files that the node has moved there.

// releasesDir is the folder in which a node installs releases.
const releasesDir = "botnode-releases"

// inRelease matches the path of a file in an installed release. Its group is the file's name in the release.
var inRelease = regexp.MustCompile(`/node-[^/]+/\d+-[0-9a-f]{16,}/app/(.+)$`)

// stat describes a path of the release. If the path is a link that stands in for one of the bot's files, stat describes
// that file.
func (p *packer) stat(name string) (fs.FileInfo, error) {
	info, err := os.Lstat(p.local(name))
	if err == nil && info.Mode().Type() == fs.ModeSymlink && p.releaseBehind(name) != "" {
		return os.Stat(p.local(name))
	}
	return info, err
}

// releaseBehind returns the folder of the installed release into which a path is the link, or "" if it is no such link.
func (p *packer) releaseBehind(name string) string {
	local := p.local(name)
	target, _ := os.Readlink(local) // "" for anything but a link
	m := inRelease.FindStringSubmatch(filepath.ToSlash(target))
	if m == nil || m[1] != name {
		return ""
	}
	dir := strings.TrimSuffix(filepath.ToSlash(target), "/app/"+name)
	if filepath.IsAbs(dir) {
		return dir
	}
	return filepath.Join(filepath.Dir(local), dir)
}

// noteNewFile adds a path to Written if it is the link to something that the running bot has created. Those are the
// links whose files the node hasn't moved into the release.
func (p *packer) noteNewFile(name string) {
	dir := p.releaseBehind(name)
	if dir == "" {
		return
	}
	moved, isKnown := p.movedInto[dir]
	if !isKnown {
		var record struct {
			Moved []string `json:"moved"`
		}
		text, _ := os.ReadFile(filepath.Join(dir, "moved.json"))
		if json.Unmarshal(text, &record) != nil { // the bot has just ended
			return
		}
		moved = record.Moved
		p.movedInto[dir] = moved
	}
	if !slices.Contains(moved, name) {
		p.Written = append(p.Written, name)
	}
}

// readWritten finds out which paths the bot has written, if the folder is a node's working directory.
func (p *packer) readWritten() error {
	if !p.isWorkingDirectory() {
		p.StateFiles = nil
		return nil
	}
	nodes, _ := os.ReadDir(p.local(releasesDir)) // the folder is missing before the first deploy
	for _, node := range nodes {
		file := filepath.Join(p.local(releasesDir), node.Name(), "written.json")
		if !exists(file) {
			continue
		}
		var written map[string]json.RawMessage
		text, err := os.ReadFile(file)
		if err == nil {
			err = json.Unmarshal(text, &written)
		}
		if err != nil {
			return fmt.Errorf("can't tell the bot's files from its code: %s: %w; deploy from another folder", file, err)
		}
		p.Written = slices.AppendSeq(p.Written, maps.Keys(written))
	}
	return nil
}

// noteStateFile adds a file to Written if the nodes report it. They name a folder in place of many files, and that
// folder may also have the owner's code.
func (p *packer) noteStateFile(name string, info fs.FileInfo) {
	if !info.IsDir() && !filekind.Is(name, filekind.Source) && fileset.Covers(p.StateFiles, name) {
		p.Written = append(p.Written, name)
	}
}

func (p *packer) isWorkingDirectory() bool {
	entries, _ := os.ReadDir(p.Dir) // the walk reports an error
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		return e.Name() == releasesDir || e.Name() == ".botnode-files" || isDataDir(p.local(e.Name()))
	})
}
