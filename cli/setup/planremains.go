package setup

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker"
)

// This file shows the copies of the bot's data in a plan, and keeps a plan from replacing one without a word.

// maxUnusable is how many of the backups that can't be used a plan names.
const maxUnusable = 3

// checkRemains handles the files that the hosts have, unless a restore does.
func (p *planner) checkRemains() {
	for _, h := range p.remains.hosts {
		if h.err != nil {
			p.refuse("check the disk of that host, and that root can read "+h.home().Dir+" and "+
				h.on.instance.BackupDir(),
				"can't tell what %s has of the bot's data: %v", h.on.host, h.err)
		}
	}
	hosts := p.remains.withFiles()
	if len(hosts) == 0 || p.request.Restore && p.isEmpty() {
		return
	}
	p.showHostFiles()
	if !p.isEmpty() {
		p.noteAside(nil)
		return
	}
	from := p.request.From
	i := slices.IndexFunc(hosts, func(h *hostRemains) bool {
		return from != nil && nodeName(from.Host) == nodeName(h.on.host) && path.Clean(from.Dir) == h.home().Dir
	})
	if i >= 0 {
		p.checkTakenWhole(hosts[i])
		p.noteAside(hosts[i])
		return
	}
	own := measureOf(p.bot.files)
	p.showCopy("files in "+p.bot.source.String(), p.sumUp(own.count, own.bytes, own.changed))
	switch {
	case p.hadCluster(): // checkFirstCluster asks for --restore, which takes the newest
	case p.request.from() != "":
		p.noteAside(nil)
	default:
		p.refuse(fmt.Sprintf("to go on with that, add `%s`, or --restore if you have the key of the backups. "+
			"To take this folder's, add --from %s", hosts[0].asFrom(), here),
			"%s has data of a bot, which that of this folder would replace", hosts[0].home())
	}
}

// checkTakenWhole refuses a guess at the bot's data that lacks a path which the host has replicated.
func (p *planner) checkTakenWhole(h *hostRemains) {
	missed := fileset.Uncovered(slices.Concat(p.bot.data, p.bot.secretFiles), h.files.paths())
	if p.request.Files == nil && len(missed) > 0 {
		p.refuse("name all paths: "+h.asFrom(), "%s also has the bot's %s", h.home(), strings.Join(missed, ", "))
	}
}

// noteAside says what becomes of the files on the wanted hosts, except on the one whose files are taken.
func (p *planner) noteAside(taken *hostRemains) {
	var names []string
	var machines []*machine
	for _, h := range p.remains.withFiles() {
		if h != taken && h.on.wanted {
			names = append(names, h.on.host.String())
			machines = append(machines, h.on)
		}
	}
	aside := func(m *machine) string { return path.Join(m.instance.BotDir(), worker.AsideDir) }
	if len(names) > 0 {
		p.note("the files on %s aren't used. When the bot first runs there, those that differ are moved to %s",
			strings.Join(names, " and "), perHost(machines, aside))
	}
}

// showBackups lists each place with backups in one line.
func (p *planner) showBackups() {
	counts := map[string]int{}
	for _, b := range p.remains.backups {
		counts[b.where]++
	}
	if url := p.settings()[s3Variable]; url != "" && counts[url] == 0 && p.remains.bucketErr == nil {
		p.showCopy("backups in "+url, "none")
	}
	for _, b := range p.remains.backups {
		if n := counts[b.where]; n > 0 {
			newest := p.request.SizeAndAge(b.bytes, b.created)
			p.showCopy(plural.Of(n, "backup")+" in "+b.where, "the newest has "+newest)
		}
		delete(counts, b.where)
	}
	if b := p.backup; b != nil && p.request.Backup != "" {
		p.showCopy("the backup "+b.where, p.request.SizeAndAge(b.bytes, b.Created))
		if p.remains.bucketErr != nil {
			p.note("%v", p.remains.bucketErr)
		}
	}
	unusable := p.remains.unusable
	p.notes = append(p.notes, unusable[:min(len(unusable), maxUnusable)]...)
	if more := len(unusable) - maxUnusable; more > 0 {
		p.note("the next %s can't be used either", plural.Of(more, "backup"))
	}
}

func (p *planner) showHostFiles() {
	for _, h := range p.remains.withFiles() {
		p.showCopy("files in "+h.home().String(), p.sumUp(h.files.count, h.files.bytes, h.files.changed))
	}
}

func (p *planner) showCopy(what, details string) { p.seen = append(p.seen, what+": "+details) }

// sumUp describes some files.
func (p *planner) sumUp(count int, bytes int64, changed time.Time) string {
	if count == 0 {
		return "none"
	}
	return plural.Of(count, "file") + ", " + p.request.SizeAndAge(bytes, changed)
}
