package pack

import (
	"io/fs"
	"os"
	"path"
)

// Parents makes and opens the folders that files are written into. It keeps the last one open for the next file, since
// an os.Root opens each folder of a path anew in every call.
type Parents struct {
	root *os.Root
	mode fs.FileMode

	last     *os.Root // nil if no folder is open
	lastPath string
}

// NewParents returns Parents that make folders below root, with a mode. The caller closes them.
func NewParents(root *os.Root, mode fs.FileMode) *Parents { return &Parents{root: root, mode: mode} }

// Of returns the folder of a path in a fileset.Set, and the path's last element. The folder is open until the next
// call.
func (p *Parents) Of(file string) (parent *os.Root, name string, err error) {
	dir := path.Dir(file)
	if p.last == nil || dir != p.lastPath {
		p.Close()
		if err := p.root.MkdirAll(dir, p.mode); err != nil {
			return nil, "", err
		}
		p.last, err = p.root.OpenRoot(dir)
		p.lastPath = dir
	}
	return p.last, path.Base(file), err
}

// Close closes the folder that is open.
func (p *Parents) Close() {
	if p.last != nil {
		_ = p.last.Close() // a folder has no writes that could fail
		p.last = nil
	}
}
