package setup

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/botnode/botnode/cli/setup/pm2"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/shellword"
	"github.com/botnode/botnode/internal/storage/durable"
	"github.com/botnode/botnode/worker/releases"
)

// This file writes the script that starts an exported bot, and the text that says how to use it.

const (
	startScript = "start-without-botnode.sh"
	// pathLine puts the bot's own programs first, as a node does for the install and for the bot.
	pathLine = `export PATH="$PWD/.venv/bin:$PWD/node_modules/.bin:$PATH"`
)

func guidePath(export string) string { return filepath.Join(export, "README.txt") }

// writeStart writes the script and the guide of an export.
func (r *run) writeStart(dir string, b *backup) error {
	var command []string
	if b.release != nil {
		command = b.release.Command
	}
	command = r.found.commandWith(command)
	folder := filepath.Join(dir, exportBot)
	if err := durable.WriteFile(folder, startScript, []byte(startText(command, r.variablesOf(b)))); err != nil {
		return err
	}
	if err := os.Chmod(filepath.Join(folder, startScript), 0o700); err != nil { //nolint:gosec // it is a program
		return err
	}
	return durable.WriteFile(dir, filepath.Base(guidePath(dir)), []byte(r.guideText(b, command)))
}

// variablesOf returns the variables that the nodes have given the bot.
func (r *run) variablesOf(b *backup) map[string]string {
	variables := r.found.settings()
	if variables[s3Variable] != "" { // those are the keys of the backups
		delete(variables, keyIDVariable)
		delete(variables, secretVariable)
	}
	maps.DeleteFunc(variables, func(name, _ string) bool { return strings.HasPrefix(name, "BOTNODE_") })
	variables["DISCORD_TOKEN"] = r.token
	for _, v := range workerOf(b.state).Env.List() {
		variables[v.Name] = v.Value
	}
	return variables
}

// startText returns a script that runs a command as a node does. No value is an argument of any program.
func startText(command []string, variables map[string]string) string {
	var text strings.Builder
	text.WriteString("#!/bin/sh\n# Starts the bot with the variables that it had under botnode. They are secrets.\n" +
		`cd "$(dirname "$0")" || exit 1` + "\n")
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		if variableName.MatchString(name) {
			text.WriteString("export " + name + "=" + shellword.Quote(variables[name]) + "\n")
		} else {
			text.WriteString("# A shell can't set this one: " + name + "=" + strconv.Quote(variables[name]) + "\n")
		}
	}
	return text.String() + pathLine + "\nexec " + shellword.Join(command) + "\n"
}

// guideText says what an export has, and how to run it.
func (r *run) guideText(b *backup, command []string) string {
	var lines []string
	if release := b.release; release != nil {
		lines = releases.InstallCommands(release.Set, command, release.Install, release.Build)
	}
	if len(lines) > 0 {
		lines = append([]string{pathLine}, lines...)
	}
	lines = append(lines, pm2Start(filepath.Base(r.Dir), configOf(b.state))+" && pm2 save")
	if schedule := configOf(b.state).WorkerRestartAt; schedule != "" {
		_, zone, _ := strings.Cut(strings.Fields(schedule)[0], "TZ=")
		lines = append(lines, "# That schedule was in "+cmp.Or(zone, "UTC")+". pm2 reads it in the server's time zone.")
		if pm2.NamesDayAndWeekday(schedule) {
			lines = append(lines, "# It was due when its day or its weekday fitted. In pm2, both have to fit.")
		}
	}
	return fmt.Sprintf("The folder %s has the code that ran last, the bot's files, and its variables in %s.\n"+
		"Copy it to a server, and run there:\n\n    %s\n\n"+
		"Without pm2, run `sh %s`.\n"+
		"The folder %s has an archive of the bot's folder on each host, with the files that only that host had.\n",
		exportBot, startScript, strings.Join(lines, "\n    "), startScript, exportHosts)
}

// configOf returns the configuration of the only bot of a cluster that setup has made.
func configOf(s *fsm.State) *fsm.Config {
	for _, name := range s.BotNames() {
		return &s.Bot(name).Config
	}
	return &fsm.Config{}
}

// pm2Start returns the command with which pm2 runs the script, and restarts it as the cluster did. pm2 reads a schedule
// in the server's time zone.
func pm2Start(name string, c *fsm.Config) string {
	command := "pm2 start " + startScript + " --name " + shellword.Quote(name)
	if c.WorkerMaxMemory > 0 {
		command += fmt.Sprintf(" --max-memory-restart %dM", c.WorkerMaxMemory>>20)
	}
	const cronFields = 5
	if words := strings.Fields(c.WorkerRestartAt); len(words) >= cronFields {
		command += " --cron-restart " + shellword.Quote(strings.Join(words[len(words)-cronFields:], " "))
	} else if len(words) > 0 { // a word such as @daily
		command += " --cron-restart " + shellword.Quote(words[len(words)-1])
	}
	return command
}
