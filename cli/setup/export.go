package setup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/durable"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/pack"
)

// This file saves the bot for --uninstall: an archive of each host's folder, and one folder in which the bot runs.

// The folders of an export.
const (
	exportBot   = "bot"
	exportHosts = "hosts"
)

// export writes ExportDir. That folder gets its name only when it is complete.
func (r *run) export(ctx context.Context, s step) error {
	stage, err := os.MkdirTemp(filepath.Dir(r.ExportDir), filepath.Base(r.ExportDir)+".incomplete-*")
	if err == nil {
		defer func() { _ = os.RemoveAll(stage) }() // it is gone after a success
		err = r.exportInto(ctx, s.via, stage)
	}
	if err == nil {
		err = durable.Rename(stage, r.ExportDir)
	}
	if err != nil && s.via != nil && !r.inGo {
		hint := "nothing was removed, and `botnode resume` starts the bot again"
		if isRefusedName(err) {
			hint += ". If this computer can't have a file of that name, rename it with `botnode exec`, or use Linux"
		}
		return errs.WithHint(err, hint)
	}
	return err
}

// isRefusedName reports whether a file may have failed for its name, as where capital and small letters are the same.
func isRefusedName(err error) bool {
	_, isOfFile := errors.AsType[*fs.PathError](err)
	return isOfFile && runtime.GOOS != "linux"
}

// exportInto fills a folder. via is a member of the cluster, or nil if there is no cluster.
func (r *run) exportInto(ctx context.Context, via *machine, dir string) error {
	if via != nil && !r.inGo {
		w, err := r.client(via).Worker().Status(ctx)
		if err != nil {
			return err
		}
		r.exportedVersion = w.Version
	}
	archives := map[string]string{} // by the node's id
	for _, m := range r.found.installed() {
		archive, err := m.saveFolder(ctx, filepath.Join(dir, exportHosts), via == nil)
		if err != nil {
			return err
		}
		archives[m.id] = archive
	}
	if via == nil {
		return nil
	}
	header, err := SaveBackup(ctx, r.client(via), r.secrets, api.OccasionSetup)
	if err != nil {
		return err
	}
	backupPath := filepath.Join(r.secrets.BackupDir(), header.FileName())
	if r.inGo {
		return r.writeGoBot(dir, backupPath)
	}
	b, err := r.openFile(backupPath, r.secrets.BackupDir())
	if err != nil {
		return err
	}
	defer b.close()
	return r.writeBot(dir, b, archives[b.files.Node])
}

// saveFolder saves an archive of the bot's folder on a host in dir, and returns its path. withBackup also saves the
// host's newest backup there.
func (m *machine) saveFolder(ctx context.Context, dir string, withBackup bool) (string, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	save := func(name, text string) error {
		return durable.Create(dir, "incomplete-*", func(f *os.File) (string, error) {
			return name, ssh.Run(ctx, m.host, ssh.Script{Text: text, Root: true, Stdout: f})
		})
	}
	name := nodeName(m.host)
	if withBackup {
		const newest = `cd "$backup_dir" 2>/dev/null && ls -t | head -n 1 | tar -czf - --verbatim-files-from -T - ||
			tar -czf - -T /dev/null`
		if err := save(name+"-backup.tar.gz", m.script()+newest); err != nil {
			return "", err
		}
	}
	return filepath.Join(dir, name+".tar.gz"), save(name+".tar.gz", m.script("archive"))
}

// writeBot writes the folder in which the bot runs without botnode. archive is that of the host which has run the bot
// last, or "".
func (r *run) writeBot(dir string, b *backup, archive string) error {
	var code fileset.Set
	if b.release != nil {
		code = b.release.Set
	}
	set, replicated := clusterFiles(code, &b.files, archive != "")
	if runtime.GOOS == "windows" {
		set = r.withoutLinks(set)
	}
	folder := filepath.Join(dir, exportBot)
	if err := pack.Save(set, ".", folder, false); err != nil {
		return err
	}
	if archive != "" {
		host := &hostFiles{
			code: withoutPaths(code, b.files.Paths), replicated: replicated,
			leftOut: b.files.LeftOut.OfSet, exported: set,
		}
		if err := r.unpack(archive, folder, host); err != nil {
			return fmt.Errorf("the files of the node %s: %w", b.files.Node, err)
		}
	} else if b.files.Node != "" {
		r.printf("note: the node %s ran the bot last, and can't be reached; only what it had replicated is saved\n",
			b.files.Node)
	}
	return r.writeStart(dir, b)
}

// clusterFiles returns a release with the replicated files, and the paths of which the cluster has the newest version.
// hasHost says that the files of the host which has run the bot last are at hand.
func clusterFiles(code fileset.Set, files *fsm.Files, hasHost bool) (set fileset.Set, complete []string) {
	data, _ := fsm.AfterPut(files.Set, files.Put, files.PutReplaces)
	code = withoutPaths(code, append([]string{project.FileName}, files.Paths...))
	if files.Unreplicated != "" && hasHost { // all come from the host, so that no database gets another's journals
		return code, nil
	}
	changes := fileset.Changes{}
	for f := range data.All() {
		changes[f.Path] = f
	}
	return code.With(changes), fileset.Roots(files.Paths, data.Paths())
}

func withoutPaths(set fileset.Set, paths []string) fileset.Set {
	removed := fileset.Changes{}
	for _, name := range set.Paths() {
		if fileset.Covers(paths, name) {
			removed[name] = nil
		}
	}
	return set.With(removed)
}

// withoutLinks drops the symbolic links, which Windows lets only some users make.
func (r *run) withoutLinks(set fileset.Set) fileset.Set {
	links := fileset.Changes{}
	for f := range set.All() {
		if f.Kind == fileset.Link {
			r.noteLink(f.Path, string(f.Bytes()))
			links[f.Path] = nil
		}
	}
	return set.With(links)
}

func (r *run) noteLink(name, target string) {
	r.printf("note: %s was a link to %s; make that link again where the bot is to run\n", name, target)
}
