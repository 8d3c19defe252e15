package setup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/shellword"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// This file plans a restore: which backup, and whose files.

const (
	// FromBackup is the value of Options.RestoreFiles that takes the backup's files.
	FromBackup = "backup"
	// timeSlack covers the clocks of two hosts, and the time for which a write may wait to be replicated.
	timeSlack = 5 * time.Second
)

func (p *planner) planRestore() {
	p.showBackups()
	b := p.backup
	if b == nil {
		p.showHostFiles()
		cure := cmp.Or(errs.Hint(p.backupErr), "--backup FILE and --key-file FILE name another backup and its key")
		if hosts := p.remains.withFiles(); len(hosts) > 0 {
			cure += ". Without any backup, leave out --restore, and begin anew with `" + hosts[0].asFrom() + "`"
		}
		p.refuse(cure, "there is no backup to restore: %v", p.backupErr)
		return
	}
	place := "files in the backup"
	if b.later != nil {
		place = "files in S3"
	}
	p.showCopy(place, p.sumUp(b.files.Set.Files(), b.files.Set.Size(), b.filesAt()))
	p.showHostFiles()
	text := fmt.Sprintf("restore the backup of %s from %s", utcText(b.Created), b.where)
	from := p.chooseFiles()
	if from != nil {
		text += ", with the files of " + from.home().String()
	} else if b.later != nil {
		text += ", with the files of " + utcText(b.filesAt()) + " from S3"
	}
	p.add(step{action: restore, files: from}, "%s", text)
	p.noteFiles(from)
	p.noteRelease(from)
	p.note("the restore brings back the bot's code and its variables as of %s. It doesn't bring back the "+
		"messages that were sent meanwhile, files that weren't replicated, the logs, or the old admin tokens: "+
		"a CI needs a new one", utcText(b.Created))
	p.note("repeat each erasure (`botnode forget`) that was made since the backup, which still has that data")
}

// chooseFiles returns the host whose files the bot goes on with, or nil for those of the backup.
func (p *planner) chooseFiles() *hostRemains {
	hosts := p.remains.withFiles()
	given := p.request.RestoreFiles
	if given == FromBackup {
		return nil
	}
	i := slices.IndexFunc(hosts, func(h *hostRemains) bool {
		if given == "" {
			return h.isNewerThan(p.backup)
		}
		return given == h.on.host.String() || given == nodeName(h.on.host)
	})
	if i < 0 && given != "" {
		p.refuse("give it one of the hosts that have files, or the word "+FromBackup,
			"--restore-files: %s has no files of the bot, or isn't among the hosts", given)
	}
	if i < 0 {
		return nil
	}
	h := hosts[i]
	const other = "--restore-files " + FromBackup + " takes the backup's"
	if doubt := h.doubt(p.backup); doubt != "" && given == "" {
		p.refuse("--restore-files "+h.on.host.String()+" takes them, and "+other,
			"the files in %s are newer than the backup, but %s", h.home(), doubt)
	}
	isTooLarge := h.files.bytes > fileset.MaxBytes || h.files.count > fileset.MaxFiles
	if isTooLarge && !h.keepsClaim(p.backup) {
		p.refuse("make them smaller there; "+other, "the files in %s are too large to be replicated", h.home())
	}
	return h
}

// isOf reports whether the host's files have been those of a cluster.
func (h *hostRemains) isOf(cluster string) bool {
	return h.marker != nil && h.marker.Lineage.Cluster == cluster
}

// hasClaim reports whether the host's files are the backup's, or have come from those by later writes.
func (h *hostRemains) hasClaim(b *backup) bool {
	return h.marker != nil && h.marker.Claim != 0 && h.marker.Claim == b.files.Claim
}

// keepsClaim reports whether the restored cluster goes on with the host's files by itself. It does so if they were
// unreplicated, and so may be too large to send.
func (h *hostRemains) keepsClaim(b *backup) bool {
	return b.files.Unreplicated != "" && h.hasClaim(b) && h.on.wanted && h.on.id == b.files.Node
}

// isNewerThan reports whether the host's files may have writes that a backup lacks.
func (h *hostRemains) isNewerThan(b *backup) bool {
	since := b.filesAt().Add(-timeSlack)
	if h.hasClaim(b) {
		return b.files.Unreplicated != "" || h.files.touched.After(since)
	}
	// Files that the bot had left before the backup are out of date, whoever has changed them since.
	// A marker without a claim is of a host that has only been given the files.
	hasRunSince := h.marker == nil || (h.marker.Claim != 0 && h.marker.saved.After(since))
	return hasRunSince && !h.files.changed.Before(b.filesAt().Truncate(time.Second))
}

// doubt says why the host's files may not be a later version of the backup's, or returns "".
func (h *hostRemains) doubt(b *backup) string {
	switch {
	case h.marker == nil:
		return "they may be incomplete, or not this bot's"
	case !h.isOf(b.Cluster):
		return "they are of another cluster, and may be another bot's"
	case h.files.leadsOutside: // the bot may have made that link, and root would follow it
		return "a link among them leads out of that folder"
	}
	return ""
}

// noteFiles says what the bot's files will be, and what becomes of the other copies. from may be nil.
func (p *planner) noteFiles(from *hostRemains) {
	b := p.backup
	switch {
	case from != nil:
		p.note("the bot goes on with the files of %s. The backup keeps its own, and `--restore-files %s` takes those",
			from.home(), FromBackup)
	case b.files.Unreplicated != "" && p.request.RestoreFiles == "":
		p.refuse("name the host of the node "+b.files.Node+" too, or accept the loss with --restore-files "+FromBackup,
			"the backup lacks the newest files, which only the node %s had: %s", b.files.Node, b.files.Unreplicated)
	case b.later != nil:
		p.note("the bot goes on with the files from S3, without what it has written since %s. `--backup FILE` takes "+
			"only the files of that backup", utcText(b.filesAt()))
	default:
		p.note("the bot goes on with the backup's files, without what it has written since %s", utcText(b.Created))
	}
	p.noteAside(from)
}

// noteRelease names the release that the backup brings back, and what speaks against it. from may be nil.
func (p *planner) noteRelease(from *hostRemains) {
	b := p.backup
	release := b.release
	if release == nil {
		return
	}
	commit := ""
	if release.Commit != "" {
		commit = "commit " + release.Commit + ", "
	}
	p.note("the backup brings back release %d (%sdeployed %s)", release.Number, commit,
		p.request.Ago(time.UnixMilli(release.At)))
	const cure = "`botnode rollback` goes back from it after the restore"
	last := p.lastToRun()
	switch {
	case !b.rolledBackBy.IsZero():
		p.note("release %d was rolled back since, as the backup of %s shows; %s", release.Number,
			utcText(b.rolledBackBy), cure)
	case last != nil && last.release < release.Number && release.State != fsm.ReleaseInstalling:
		p.note("release %d was rolled back since: %s last ran release %d; %s", release.Number, last.on.host,
			last.release, cure)
	case release.State <= fsm.ReleaseTrial: // the states before that lead to a trial
		p.note("release %d was still on trial when the backup was saved. If it was rolled back since, %s",
			release.Number, cure)
	}
	if from == nil && b.later != nil && b.later.Release != release.Number {
		p.note("the files from S3 were last used by release %d. If a migration has changed them, release %d may fail; "+
			"`botnode deploy` brings this folder's code", b.later.Release, release.Number)
	}
	if from != nil && from.release >= release.Number && from.releaseID != release.ID {
		p.note("the files of %s were last used by release %d, which was deployed after the backup. If a migration has "+
			"changed them, release %d may fail; `botnode deploy` brings the newer code", from.on.host, from.release,
			release.Number)
	}
}

// lastToRun returns the host on which the bot has last started or ended, if that was after the backup, or else nil.
func (p *planner) lastToRun() (last *hostRemains) {
	since := p.backup.Created.Truncate(time.Second)
	for _, h := range p.remains.hosts {
		if h.isOf(p.backup.Cluster) && h.release != 0 && h.marker.saved.After(since) {
			last = h
			since = h.marker.saved
		}
	}
	return last
}

// asFrom returns the flags with which a first start takes the host's files.
func (h *hostRemains) asFrom() string {
	flags := []string{"--from " + h.home().String()}
	for _, name := range h.files.paths() {
		flags = append(flags, "--files "+shellword.Quote(name))
	}
	return strings.Join(flags, " ")
}

func utcText(t time.Time) string { return t.UTC().Format(time.DateTime) + " UTC" }
