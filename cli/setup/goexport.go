package setup

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/botnode/botnode/internal/base/shellword"
	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/storage/durable"
)

// This file saves a bot in Go for --uninstall. Such a bot stops only with its nodes, so it may write after the backup.

func (p *planner) planGoExport() {
	p.via = p.machinesThat(func(m *machine) bool { return m.active && m.cluster() != "" })[0]
	p.add(step{action: export}, "save a backup in %s, and the bot's variables in %s",
		p.known.BackupDir(), p.request.ExportDir)
}

// writeGoGuide writes the bot's variables, and the text that says how to get the bot back.
func (r *run) writeGoGuide(dir, backupName string) error {
	variables := botVariables(r.found.settings())
	variables["DISCORD_TOKEN"] = r.token
	if err := durable.WriteFile(dir, "bot.env", []byte(environmentText(variables))); err != nil {
		return err
	}
	guide := fmt.Sprintf("To bring the bot back, copy bot.env into its folder as .env, and run there:\n\n"+
		"    botnode setup HOST... --restore --backup %s --key-file %s\n\n"+
		"The folder %s has archives of each host's working directory and data directory. Only the latter has what\n"+
		"the bot wrote in the seconds after that backup; `botnode recover` opens it (docs/recovery.md).\n",
		shellword.Quote(filepath.Join(r.secrets.BackupDir(), backupName)), shellword.Quote(r.secrets.BackupKeyFile()),
		exportHosts)
	return durable.WriteFile(dir, filepath.Base(guidePath(dir)), []byte(guide))
}

// saveDataDirs adds the data directories of the stopped nodes to the export.
func (r *run) saveDataDirs(ctx context.Context) error {
	dir := filepath.Join(r.ExportDir, exportHosts)
	for _, m := range r.found.members() {
		err := durable.Create(dir, "incomplete-*", func(f *os.File) (string, error) {
			archive := ssh.Script{Text: m.script() + `tar -czSf - -C "$data_dir" .`, Root: true, Stdout: f}
			return nodeName(m.host) + "-data.tar.gz", ssh.Run(ctx, m.host, archive)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
