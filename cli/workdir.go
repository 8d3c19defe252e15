package cli

import (
	"io/fs"
	"os"
	"path/filepath"

	"go.uber.org/zap"
)

// anchorPaths keeps the node's paths valid when a deploy repoints a link on the way to the working directory, and
// deletes the release that the node was started in.
func (c *startConfig) anchorPaths(workDir string) {
	c.workDir = workDir
	c.node.DataDir = resolveLinks(c.node.DataDir) // or the node's next file would go into another directory
	if workDir == "" || !hasDeployLink(workDir) {
		return
	}
	c.release = resolveLinks(workDir)
	if dir := c.node.Backup.Dir; dir != "" && !filepath.IsAbs(dir) {
		c.node.Backup.Dir = resolveLinks(filepath.Join(c.release, dir))
	}
	for _, path := range []*string{&c.httpCert[0], &c.httpCert[1], &c.proxy.cert, &c.proxy.key} { // they are reloaded
		switch {
		case *path == "", filepath.IsAbs(*path):
		case filepath.IsLocal(*path):
			*path = filepath.Join(workDir, *path)
		default:
			*path = filepath.Join(c.release, *path)
		}
	}
}

// resolveLinks resolves the part of a path that exists.
func resolveLinks(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	if parent := filepath.Dir(path); parent != path {
		return filepath.Join(resolveLinks(parent), filepath.Base(path))
	}
	return path
}

// hasDeployLink reports whether a directory is a link, or below one. Being below a link in the root doesn't count:
// those are the system's, such as /home or /var.
func hasDeployLink(dir string) bool {
	for {
		if info, err := os.Lstat(dir); err == nil && info.Mode()&fs.ModeSymlink != 0 {
			return true
		}
		dir = filepath.Dir(dir)
		if parent := filepath.Dir(dir); parent == filepath.Dir(parent) {
			return false
		}
	}
}

// inRelease reports whether a directory would be deleted with the release.
func (c *startConfig) inRelease(dir string) bool {
	return c.release != "" && dir != "" && isInside(dir, c.release)
}

func (c *startConfig) warnOfRelease(log *zap.Logger) {
	for flag, dir := range map[string]string{"--data-dir": c.node.DataDir, "--backup-dir": c.node.Backup.Dir} {
		if c.inRelease(dir) {
			log.Warn(flag+" is inside a working directory that is reached through a link, so a deploy that repoints "+
				"the link leaves the data behind: stop the node, move the data outside, and set "+flag,
				zap.String("code", "data_in_release"), zap.String("dir", dir))
		}
	}
}
