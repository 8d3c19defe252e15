package start

import (
	"io/fs"
	"os"
	"path/filepath"

	"go.uber.org/zap"
)

// AnchorPaths keeps the node's paths valid across deploys by tools that use a symbolic link, such as current ->
// releases/42. Such a tool points the link at a new directory, and later deletes the old directory, which the node was
// started in. In this file, a release is such a directory.
func (c *Config) AnchorPaths(workDir string) {
	c.workDir = workDir
	c.Node.DataDir = ResolveLinks(c.Node.DataDir) // otherwise a deploy would move the data directory
	if workDir == "" || !HasDeployLink(workDir) {
		return
	}
	c.release = ResolveLinks(workDir)
	if dir := c.Node.Backup.Dir; dir != "" && !filepath.IsAbs(dir) {
		c.Node.Backup.Dir = ResolveLinks(filepath.Join(c.release, dir))
	}
	// The node reloads its certificates while it runs, so their relative paths have to stay valid too.
	for _, path := range []*string{&c.HTTPCert[0], &c.HTTPCert[1], &c.proxy.cert, &c.proxy.key} {
		if *path == "" || filepath.IsAbs(*path) {
			continue
		}
		if filepath.IsLocal(*path) {
			*path = filepath.Join(workDir, *path)
		} else {
			*path = filepath.Join(c.release, *path)
		}
	}
}

// ResolveLinks resolves the part of a path that exists.
func ResolveLinks(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	if parent := filepath.Dir(path); parent != path {
		return filepath.Join(ResolveLinks(parent), filepath.Base(path))
	}
	return path
}

// HasDeployLink reports whether dir or one of its parents is a symbolic link. A parent directly below the root, such as
// /home or /var, doesn't count, because such a link belongs to the system and not to a deploy tool.
func HasDeployLink(dir string) bool {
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

// InRelease reports whether a directory would be deleted with the release.
func (c *Config) InRelease(dir string) bool {
	return c.release != "" && dir != "" && isInside(dir, c.release)
}

func (c *Config) warnOfRelease(log *zap.Logger) {
	for flag, dir := range map[string]string{"--data-dir": c.Node.DataDir, "--backup-dir": c.Node.Backup.Dir} {
		if c.InRelease(dir) {
			log.Warn(flag+" is inside a working directory that is reached through a link, so a deploy that repoints "+
				"the link leaves the data behind: stop the node, move the data outside, and set "+flag,
				zap.String("code", "data_in_release"), zap.String("dir", dir))
		}
	}
}
