package setup

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/shellword"
	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/durable"
)

// This file saves a bot in Go for --uninstall. Such a bot stops only with its nodes, so it may write after the backup.

const storeFile = "store.json"

func (p *planner) planGoExport() {
	p.via = p.machinesThat(func(m *machine) bool { return m.active && m.cluster() != "" })[0]
	p.add(step{action: export}, "save a backup in %s, and the bot's store, timers and variables in %s",
		p.known.BackupDir(), p.request.ExportDir)
}

// writeGoBot writes the bot's data as a backup has it, its variables, and their guide. The store comes from the backup,
// because a list from the running bot would have its keys from different moments.
func (r *run) writeGoBot(dir, backupPath string) error {
	b, err := r.openFile(backupPath, r.secrets.BackupDir())
	if _, isNewer := errors.AsType[*fsm.NewerRulesError](err); isNewer {
		return errs.WithHint(err, "the bot has a newer botnode than this command, so use `go run . setup --uninstall`")
	}
	if err != nil {
		return err
	}
	defer b.close()
	var files []string
	for _, bot := range b.state.BotNames() {
		file := storeFile
		if len(b.state.BotNames()) > 1 {
			file = url.PathEscape(bot) + "-" + storeFile
		}
		err := durable.Create(dir, "incomplete-*", func(f *os.File) (string, error) {
			return file, writeStore(f, b.state.Bot(bot).KVScan("", ""))
		})
		if err != nil {
			return err
		}
		files = append(files, file)
	}
	return r.writeGoGuide(dir, backupPath, files)
}

// writeStore writes keys as `botnode kv list --json` does, but one a line. Timers are keys too.
func writeStore(to io.Writer, keys iter.Seq2[string, fsm.KVItem]) error {
	out := bufio.NewWriter(to)
	var line bytes.Buffer
	encoder := json.NewEncoder(&line)
	encoder.SetEscapeHTML(false) // an import would store the escapes
	separator := "\n"
	_, _ = out.WriteString("[") // Flush reports the errors of all writes
	for key, item := range keys {
		if strings.HasPrefix(key, fsm.TimelinePrefix) { // that is the cluster's history, and not the bot's data
			continue
		}
		line.Reset()
		if err := encoder.Encode(api.NewKVItem(key, item.Value, item.Version, item.Expires)); err != nil {
			return err
		}
		_, _ = out.WriteString(separator)
		_, _ = out.Write(bytes.TrimSpace(line.Bytes()))
		separator = ",\n"
	}
	_, _ = out.WriteString("\n]\n")
	return out.Flush()
}

// writeGoGuide writes the bot's variables, and the text that says how to get the bot back.
func (r *run) writeGoGuide(dir, backupPath string, storeFiles []string) error {
	variables := botVariables(r.found.settings())
	variables["DISCORD_TOKEN"] = r.token
	if err := durable.WriteFile(dir, "bot.env", []byte(environmentText(variables))); err != nil {
		return err
	}
	guide := fmt.Sprintf("To bring the bot back, copy bot.env into its folder as .env, and run there:\n\n"+
		"    botnode setup HOST... --restore --backup %s --key-file %s\n\n"+
		"The store and the timers of that backup are also in %s, which `botnode kv import` reads.\n"+
		"The folder %s has archives of each host's working directory and data directory. Only the latter has what\n"+
		"the bot wrote in the seconds after that backup; `botnode recover` opens it (docs/recovery.md).\n",
		shellword.Quote(backupPath), shellword.Quote(r.secrets.BackupKeyFile()), strings.Join(storeFiles, " and "),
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
