package setup

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// This file finds the copies of the bot's data that outlast a node's data directory.

// remains are the copies of the bot's data that a lost node may have left.
type remains struct {
	// hosts has an item for each host that has answered, and that isn't a member of a cluster with a bot.
	hosts []*hostRemains
	// backups are only listed for a restore. The newest comes first.
	backups []storedBackup
	// unusable says of each backup that was passed over why it can't be restored.
	unusable []string
	// bucketErr says why S3 couldn't be listed.
	bucketErr error
}

// hostRemains is what one host keeps of a bot.
type hostRemains struct {
	on  *machine
	err error // why the host couldn't be read

	backups []storedBackup
	hasHome bool
	// marker is nil if no node has finished writing a cluster's files there.
	marker *marker
	// release and releaseID name the release that has run there last. Both are 0 if there is none.
	release, releaseID uint64
	files              measure
}

// marker is a part of the file that a node keeps beside the replicated files: see docs/design/files.md, "The claim".
type marker struct {
	Claim   uint64   `json:"claim"`
	Paths   []string `json:"paths"`
	Lineage struct {
		Cluster string `json:"cluster"`
	} `json:"lineage"`
	// saved is when the bot has last started or ended there.
	saved time.Time
}

// measure sums up the files at some paths.
type measure struct {
	// places has, for each path with a file, the folder in which that path really is.
	places map[string]string
	count  int
	bytes  int64
	// changed is the time of the newest file. touched counts the folders too, which show that a file was removed.
	changed, touched time.Time
	// leadsOutside says that a link among them leads out of the node's working directory.
	leadsOutside bool
}

// paths returns the paths that have a file.
func (m *measure) paths() (paths []string) {
	for name := range m.places {
		paths = append(paths, name)
	}
	return fileset.Roots(paths)
}

// add counts a file or a folder below one of the paths.
func (m *measure) add(name, place string, isFile bool, size int64, at time.Time) {
	if at.After(m.touched) {
		m.touched = at
	}
	if !isFile {
		return
	}
	if m.places == nil {
		m.places = map[string]string{}
	}
	m.places[name] = place
	m.count++
	m.bytes += size
	if at.After(m.changed) {
		m.changed = at
	}
}

// lookAtRemains fills in the remains, and the backup that is to be restored.
func (r *run) lookAtRemains(ctx context.Context, f *facts) {
	c := &f.remains
	for _, m := range f.machines {
		if m.err == nil && (f.isEmpty() || m.wanted && m.cluster() == "") {
			c.hosts = append(c.hosts, &hostRemains{on: m})
		}
	}
	c.askHosts(func(h *hostRemains) error {
		out, err := output(ctx, h.on.host, ssh.Script{Text: h.on.script("remains"), Root: true})
		h.read(out)
		return err
	})
	paths := fileset.Roots(r.bot.data, r.bot.secretFiles)
	if r.Restore && f.isEmpty() {
		r.listBackups(ctx, f)
		if f.backup, f.backupErr = r.chooseBackup(ctx, f); f.backup != nil {
			paths = f.backup.paths()
		}
	}
	c.askHosts(func(h *hostRemains) (err error) {
		if h.hasHome {
			h.files, err = h.measure(ctx, h.pathsWith(paths))
		}
		return err
	})
}

// askHosts calls ask for all hosts at once, except for those that have failed before.
func (c *remains) askHosts(ask func(*hostRemains) error) {
	var all sync.WaitGroup
	for _, h := range c.hosts {
		if h.err == nil {
			all.Go(func() { h.err = ask(h) })
		}
	}
	all.Wait()
}

// withFiles returns the hosts that have files of a bot, the one with the last change first.
func (c *remains) withFiles() []*hostRemains {
	hosts := slices.DeleteFunc(slices.Clone(c.hosts), func(h *hostRemains) bool { return h.files.count == 0 })
	slices.SortStableFunc(hosts, func(a, b *hostRemains) int { return b.files.changed.Compare(a.files.changed) })
	return hosts
}

// read takes in the output of scripts/remains.sh.
func (h *hostRemains) read(output string) {
	for line := range strings.Lines(output) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		first, rest, _ := strings.Cut(value, " ")
		number, _ := strconv.ParseInt(first, 10, 64) // only some lines have one
		switch key {
		case "backup":
			if b, ok := parseStored(rest, number); ok {
				b.on = h.on
				b.where = h.on.host.String() + ":" + h.on.instance.BackupDir()
				h.backups = append(h.backups, b)
			}
		case "home":
			h.hasHome = true
		case "marker":
			m := &marker{saved: time.Unix(number, 0)}
			isOutside := func(name string) bool { return fileset.CheckPath(name) != nil }
			if json.Unmarshal([]byte(rest), m) == nil && !slices.ContainsFunc(m.Paths, isOutside) {
				h.marker = m
			}
		case "release":
			_, _ = fmt.Sscanf(value, "%d-%x", &h.release, &h.releaseID) // the value is empty if there is none
		}
	}
}

// home returns the working directory of the host's node.
func (h *hostRemains) home() *Folder { return &Folder{Host: h.on.host, Dir: h.on.instance.BotDir()} }

// pathsWith returns some paths together with those that the host has replicated.
func (h *hostRemains) pathsWith(paths []string) []string {
	if h.marker == nil {
		return paths
	}
	return fileset.Roots(paths, h.marker.Paths)
}

// measure looks at the host's files at some paths.
func (h *hostRemains) measure(ctx context.Context, paths []string) (m measure, err error) {
	out, err := output(ctx, h.on.host, ssh.Script{Text: h.on.script("measure"), Args: paths, Root: true})
	var name, place string
	for line := range strings.Lines(out) {
		m.leadsOutside = m.leadsOutside || line == "outside\n"
		var kind string
		var size, seconds int64
		if folder, ok := strings.CutPrefix(strings.TrimSpace(line), "place "); ok && len(paths) > 0 {
			name = paths[0]
			paths = paths[1:]
			place = path.Join(h.home().Dir, folder)
		} else if _, err := fmt.Sscanf(line, "entry %s %d %d", &kind, &size, &seconds); err == nil {
			m.add(name, place, kind == "f", size, time.Unix(seconds, 0))
		}
	}
	return m, err
}
