package setup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/operator/errs"
)

// This file takes the steps of --uninstall, except for the export.

// stopBot returns when the bot's process has ended, and its files are committed.
func (r *run) stopBot(ctx context.Context, s step) error {
	worker := r.client(s.via).Worker()
	err := try(ctx, startWait, func(ctx context.Context) error {
		_, err := worker.Stop(ctx, api.StopOptions{})
		return err
	})
	if err != nil {
		return err
	}
	return try(ctx, catchUpWait, func(ctx context.Context) error {
		w, err := worker.Status(ctx)
		if err == nil && (w.Stop == nil || w.Stop.Ending) {
			return fmt.Errorf("%w: the bot's process hasn't ended", errs.ErrNotReady)
		}
		return err
	})
}

// turnOff ends all nodes, and only then notes the export as the last one. So a later run that finds no leader may go
// on to delete.
func (r *run) turnOff(ctx context.Context, s step) error {
	if s.via != nil && !r.inGo {
		w, err := r.client(s.via).Worker().Status(ctx)
		if err != nil {
			return err
		}
		if w.Stop == nil || w.Version != r.exportedVersion {
			return fmt.Errorf("%w: somebody has started the bot since its files were saved", errs.ErrRefused)
		}
	}
	const text = `[ ! -f "/etc/systemd/system/$service.service" ] || systemctl disable --now "$service"`
	hosts := r.found.installed()
	results := make(chan error, len(hosts))
	for _, m := range hosts { // all at once, so that no node begins to take over
		go func() { results <- ssh.Run(ctx, m.host, ssh.Script{Text: m.script() + text, Root: true}) }()
	}
	var err error
	for range hosts {
		err = errors.Join(err, <-results)
	}
	if err == nil && s.via != nil && r.inGo {
		err = r.saveDataDirs(ctx)
	}
	if err != nil {
		return err
	}
	r.secrets.Export = r.ExportDir
	return r.secrets.Save()
}

func (r *run) uninstall(ctx context.Context, s step) error {
	return ssh.Run(ctx, s.on.host, ssh.Script{
		Text: s.on.script("owner", "uninstall"), Args: []string{r.found.botID}, Root: true,
	})
}

// forget leaves only the backups and their key, so that a later setup of the bot begins anew.
func (r *run) forget(context.Context, step) error {
	if err := os.Remove(r.file.Path()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return (&project.Secrets{Dir: r.secrets.Dir}).Save()
}

// dropExportNote forgets the export of an interrupted --uninstall, which is out of date once the nodes start again.
func (r *run) dropExportNote() error {
	if r.secrets.Export == "" || r.Uninstall {
		return nil
	}
	r.secrets.Export = ""
	return r.secrets.Save()
}

func (r *run) printUninstalled() {
	r.printf("\nThe bot is uninstalled. All that was saved is in %s, which has its secrets.\n", r.secrets.Export)
	if guide, err := os.ReadFile(guidePath(r.secrets.Export)); err == nil {
		_, _ = fmt.Fprintf(r.Out, "\n%s\n", guide)
	}
	r.printf("note: %s\n", r.found.journalNote())
	if isFile(r.secrets.BackupKeyFile()) {
		r.printf("The backups and their key stay in %s.\n", r.secrets.Dir)
	}
}
