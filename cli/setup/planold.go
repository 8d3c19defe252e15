package setup

import (
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/botnode/botnode/internal/base/shellword"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// This file plans the move from the place where the bot has run so far: which copy of its data goes live, and that the
// old bot stays off.

// checkOldBots refuses while the bot runs elsewhere, or would be started there again. It adds the last problems.
func (p *planner) checkOldBots() {
	p.eachOldBot(p.checkContainers)
	before := len(p.problems)
	p.eachOldBot(p.checkOldBot)
	if p.worksInAdvance() {
		p.afterwards = len(p.problems) - before
	}
}

// eachOldBot calls check for each machine. The old server may be one of the hosts, so isNew reports whether check
// names a key for the first time.
func (p *planner) eachOldBot(check func(where, id string, old *oldBot, isNew func(key string) bool)) {
	seen := map[string]bool{}
	isNew := func(key string) bool {
		was := seen[key]
		seen[key] = true
		return !was
	}
	if from := p.request.From; from != nil {
		check(from.Host.String(), nodeName(from.Host), &p.oldAtFrom, isNew)
	}
	for _, m := range p.machines {
		check(m.host.String(), nodeName(m.host), &m.oldBot, isNew)
	}
	check("this computer", here, &p.oldHere, isNew)
}

func (p *planner) checkOldBot(where, id string, old *oldBot, isNew func(key string) bool) {
	const both = "%s, and both would answer each command; %s"
	old, others := old.without(id, p.notBots())
	for _, entry := range others {
		if isNew(entry) {
			p.note("%s isn't the bot, as --not-bot has said; --not-bot '' takes that back", entry)
		}
	}
	var runsUnderPM2 bool
	for _, s := range old.starters {
		runsUnderPM2 = runsUnderPM2 || s.startsBot() && s.list == pm2Daemon
		if cure := old.cureOf(s, p.startsBot()); s.startsBot() && isNew(id+cure) {
			p.refuse(cure, both, s.danger(where), notBotHint(id, s.folder, s.name))
		}
	}
	isListed := func(s starter) bool { return s.name != "" && s.list == pm2Daemon }
	if i := slices.IndexFunc(old.starters, isListed); i >= 0 && !slices.ContainsFunc(old.starters, starter.startsBot) {
		if cure := old.cureOf(old.starters[i], false); isNew(id + cure) {
			p.note("`pm2 restart all` on %s would start the old bot; once the cluster runs the bot, %s", where, cure)
		}
	}
	// Each program is named, or the second would be refused only after the stop of the first.
	for _, r := range old.rivals {
		isNamed := r.underPM2 && runsUnderPM2 || r.inContainer && !isNew(id+r.cure())
		if isNamed || !isNew(r.pid+r.folder) || !isNew("process "+entryName(id, r.folder, r.name)) {
			continue
		}
		what := fmt.Sprintf("the bot still runs on %s, as process %s in %s", where, r.pid, r.folder)
		if p.startsBot() {
			p.refuse(r.cure(), both, what, notBotHint(id, r.folder, r.name))
		} else {
			p.note("%s; %s; %s", what, r.cure(), notBotHint(id, r.folder, r.name))
		}
	}
}

// checkChoice refuses until it is known which copy of the bot's data goes live. It reports whether that is known.
func (p *planner) checkChoice() bool {
	from := p.request.from()
	isEarlier := func(c *dataCopy) bool { return c.from() == p.known.From }
	switch {
	case p.request.From != nil && len(p.bot.files) == 0 && !p.bot.isSaved:
		p.refuse("name the folder in which the bot has run, or the paths of its data with --files PATH",
			"%s has none of the bot's data or secrets", from)
	case from != "":
		return true
	case p.known.From != "" && p.known.From != here && !slices.ContainsFunc(p.copies, isEarlier):
		p.refuse("add --from "+shellword.Quote(p.known.From),
			"an earlier run was to take the bot's data from %s", p.known.From)
	case len(p.copies) > 1:
		var ways []string
		for _, c := range p.copies[1:] {
			ways = append(ways, "--from "+shellword.Quote(c.from()))
		}
		p.refuse("add "+strings.Join(ways, " or ")+", or --from . for this folder",
			"the bot's data is in %d places, and nothing says which copy is to go live", len(p.copies))
		p.lacksChoice = true
	default:
		return true
	}
	return false
}

// checkFromWasTaken refuses a --from in a run that brings no data, unless an earlier run has carried it out.
func (p *planner) checkFromWasTaken() {
	from := p.request.from()
	if from == "" || from == p.known.From && !p.known.FromPending {
		return
	}
	why := "the bot has run in the cluster, which keeps its own data"
	if p.startsBot() {
		why = "a restore brings the data of its backup"
	}
	run := "run: "
	if runtime.GOOS == "windows" {
		run = "run in PowerShell: "
	}
	put := p.bot.putCommand(runtime.GOOS)
	p.refuse("leave out --from. To replace the cluster's data with that folder's, then "+run+put,
		"--from %s can't be carried out: %s", shellword.Quote(from), why)
}

// putCommand returns a command line for a system's shell, which replaces the data of a running cluster with the copy.
func (c *dataCopy) putCommand(system string) string {
	paths := c.present(c.data)
	if len(paths) == 0 {
		paths = c.present(c.secretFiles)
	}
	folder, isRemote := c.source.(*Folder)
	if len(paths) == 0 || isRemote && len(folder.mounts) > 0 {
		return "botnode files put PATH --from FILE"
	}
	if system == "windows" {
		return c.putInPowerShell(paths)
	}
	var commands []string
	if isRemote {
		fetch := "ssh " + loginOf(folder) + " " + shellword.Quote(c.tarLine(folder, paths))
		commands = []string{"old=$(mktemp -d)", fetch + ` | tar -xf - -C "$old"`}
	}
	for _, name := range paths {
		put := "botnode files put " + pathWord(name)
		if isRemote {
			put += ` --from "$old"/` + shellword.Quote(name)
		}
		commands = append(commands, put)
	}
	return strings.Join(commands, " && ")
}

// pathWord is shellword.Quote for a relative path, which must not be taken for an option.
func pathWord(name string) string {
	if strings.HasPrefix(name, "-") {
		name = "./" + name
	}
	return shellword.Quote(name)
}

// tarLine returns a command for the folder's host that prints an archive of paths. scp would leave out the journal of a
// database, and couldn't use sudo.
func (c *dataCopy) tarLine(folder *Folder, paths []string) string {
	tar := []string{"tar", "-chf", "-", "--hard-dereference", "-C", shellword.Quote(folder.Dir), "--"}
	if folder.usesSudo {
		tar = slices.Insert(tar, 0, "sudo")
	}
	for _, name := range paths {
		tar = append(tar, shellword.Quote(name))
		for _, journal := range fileset.Journals(name) {
			if slices.ContainsFunc(c.files, func(f fileInfo) bool { return f.name == journal }) {
				tar = append(tar, shellword.Quote(journal))
			}
		}
	}
	return strings.Join(tar, " ")
}

// loginOf returns the arguments with which ssh logs in to a folder's host.
func loginOf(folder *Folder) string {
	login := strings.TrimPrefix(folder.Host.User+"@"+folder.Host.Name, "@")
	if folder.Host.Port != 0 {
		login = "-p " + strconv.Itoa(folder.Host.Port) + " " + login
	}
	return login
}
