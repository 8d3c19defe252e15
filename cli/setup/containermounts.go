package setup

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/internal/base/shellword"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// This file gives the files of a container their places in the bot's folder.

// volumesFolder is where the bot's folder gets the volumes from outside of the container's working folder.
const volumesFolder = "volumes"

// zoneFiles are mounted to give a container the time zone of its host.
var zoneFiles = []string{"/etc/localtime", "/etc/timezone"}

// systemFolders have none of a bot's data, unless they are above its working folder.
var systemFolders = strings.Fields(`/bin /dev /etc /lib /lib64 /proc /run /sbin /sys /tmp /usr /var/cache /var/lib/apt
	/var/lib/dpkg /var/lock /var/log /var/run /var/tmp`)

// placedMount is a mount of the bot's container, with its path in the bot's folder.
type placedMount struct {
	dockerMount
	at string
}

// below returns the way from a folder to a path that is in it, or "" for the folder itself.
func below(name, folder string) (string, bool) {
	rest, ok := strings.CutPrefix(name+"/", strings.TrimSuffix(folder, "/")+"/")
	if !ok {
		return "", false
	}
	return strings.TrimSuffix(rest, "/"), true
}

// placeMounts decides where each mount of the bot's container goes.
func (d *dockerProject) placeMounts(c *container, output string) {
	workDir := c.workDir()
	d.places = map[string]string{}
	if workDir != "/" {
		d.places[workDir] = ""
		d.isOnlyMount = c.isOnlyMount(d.folder)
	}
	for _, m := range c.Mounts {
		at, isInside := below(m.Destination, workDir)
		if rest, isAbove := below(workDir, m.Destination); isAbove {
			m.Source = path.Join(m.Source, rest)
			isInside = true
		}
		inProject, isInProject := below(m.Source, d.folder)
		isInProject = isInProject && !d.isOnlyMount
		switch {
		case isInside:
		case isInProject:
			at = inProject
		default:
			at = volumesFolder + m.Destination
		}
		if m.Source == "" || filekind.Is(at, filekind.Local) || slices.Contains(zoneFiles, m.Destination) {
			continue // a tmpfs, node_modules, or what takeZone reads
		}
		if slices.Contains(valuesOf(output, "special"), m.Source) {
			d.ask(question{what: fmt.Sprintf("%s mounts %s, which is a socket or a device", d.bot, m), leave: at})
			continue
		}
		if !isInside || workDir == "/" {
			d.places[m.Destination] = at
			if !d.isPathSettled(m, at, c.variables()) {
				continue // it may be the host's whole disk, so it isn't even listed
			}
		}
		d.placed = append(d.placed, placedMount{m, at})
		if isInPlace := isInProject && inProject == at; !isInPlace {
			d.mounts = append(d.mounts, mountOf(m, at, output))
			d.notes = append(d.notes, fmt.Sprintf("%s: %s counts as ./%s in the bot's folder", d.bot, m, at))
		}
	}
}

// isOnlyMount reports whether a folder is one that a container from `docker run` mounts, and isn't its working folder.
// Its files then belong only where the container has seen them.
func (c *container) isOnlyMount(folder string) bool {
	isIt := func(m dockerMount) bool {
		_, hasWorkDir := below(c.workDir(), m.Destination)
		return m.Source == folder && !hasWorkDir
	}
	return c.Config.Labels[projectLabel] == "" && slices.ContainsFunc(c.Mounts, isIt)
}

func mountOf(m dockerMount, at, output string) mount {
	if slices.Contains(valuesOf(output, "detached"), m.Name) {
		return mount{path: at}
	}
	for _, line := range valuesOf(output, "file") {
		if words := strings.SplitN(line, " ", 3); len(words) == 3 && words[2] == m.Source {
			size, _ := strconv.ParseInt(words[0], 10, 64) // stat has printed both numbers
			seconds, _ := strconv.ParseInt(words[1], 10, 64)
			file := &fileInfo{name: path.Base(m.Source), size: size, changed: time.Unix(seconds, 0)}
			return mount{path: at, dir: path.Dir(m.Source), file: file}
		}
	}
	return mount{path: at, dir: m.Source}
}

// isPathSettled reports whether the bot will find a mount that gets another path. If no variable has the old path, the
// code or a file has it.
func (d *dockerProject) isPathSettled(m dockerMount, at string, env map[string]string) bool {
	if fileset.Covers(d.choices.leave, at) {
		return false
	}
	if slices.ContainsFunc(d.choices.files, func(name string) bool { return fileset.Within(name, at) }) {
		return true // the owner knows the new path
	}
	for _, value := range env {
		if pathPattern(m.Destination).MatchString(value) {
			return true
		}
	}
	return !d.ask(question{
		what: fmt.Sprintf("%s mounts %s, and no variable has that path. The servers have no %s, "+
			"so those files become ./%s", d.bot, m, m.Destination, at),
		cure:   "change the path in the bot's code or settings",
		accept: m.Destination, leave: at,
	})
}

// leaveFilesOf keeps what another container mounts from being taken as the bot's data.
func (d *dockerProject) leaveFilesOf(other *container) {
	for _, m := range other.Mounts {
		name, isShown := below(m.Source, d.folder)
		isShown = isShown && !d.isOnlyMount
		var isBots, isSeenByBot bool
		for _, own := range d.placed {
			_, hasOwn := below(own.Source, m.Source)
			isBots = isBots || own.Source == m.Source
			isSeenByBot = isSeenByBot || hasOwn
			if rest, isInOwn := below(m.Source, own.Source); isInOwn {
				name = path.Join(own.at, rest)
				isShown = true
				isSeenByBot = true
			}
		}
		isSettings := filekind.Is(name, filekind.Settings|filekind.Secret) // the bot's image may have a copy
		switch {
		case !isShown, name == "", isBots, isSettings:
		case isSeenByBot || d.bot == "":
			d.ask(question{
				what: fmt.Sprintf("the container %s mounts %s, which the bot sees too", other.Name, name),
				cure: "make sure that it is the bot's data", accept: name, leave: name,
			})
		default:
			d.ofOthers = append(d.ofOthers, name)
		}
	}
}

// checkWritten asks about the files that the container has written outside of its mounts.
func (d *dockerProject) checkWritten(c *container, written []string) {
	if slices.Contains(written, "/") {
		d.ask(question{
			what: "Docker doesn't tell which files " + d.bot + " has written outside of its mounts",
			cure: "check that `docker diff " + d.bot + "` lists none of the bot's data", accept: d.bot,
		})
		return
	}
	hasRoot := !d.isOnlyMount && !slices.ContainsFunc(d.mounts, func(m mount) bool { return m.path == "" })
	for _, name := range c.dataAmong(written) {
		at, isInside := below(name, c.workDir())
		if !isInside {
			at = volumesFolder + name
		}
		copyOut := "docker cp " + shellword.Quote(d.bot+":"+name) + " "
		step := fmt.Sprintf("run `%s.` there, and after the move `botnode files put %s --from FILE`",
			copyOut, pathWord(at))
		if hasRoot && isInside {
			step = fmt.Sprintf("run `%s%s/` there", copyOut, shellword.Quote(path.Dir(path.Join(d.folder, at))))
		}
		d.ask(question{
			what: fmt.Sprintf("%s has written %s outside of its mounts, so that only the container has it",
				d.bot, name),
			cure: "after the old bot's stop, " + step, accept: name, leave: at, afterStop: step,
		})
	}
}

// dataAmong returns what may be data among the paths of `docker diff`, which also lists the folders above each. Files
// in one folder count as that folder, unless it is the working folder.
func (c *container) dataAmong(written []string) (data []string) {
	isFolder := map[string]bool{}
	for _, name := range written {
		isFolder[path.Dir(name)] = true
	}
	for _, name := range written {
		inWorkDir, isInside := below(name, c.workDir())
		isOfSystem := fileset.Covers(systemFolders, name) && (!isInside || c.workDir() == "/")
		if !isInside {
			inWorkDir = name[1:]
		}
		kind := filekind.Of(inWorkDir)
		isState := kind.Is(filekind.Database) || !kind.Is(filekind.NotState|filekind.Local|filekind.BuildFolder)
		isEmptyScratch := filekind.IsFolder(inWorkDir, filekind.NotState) && path.Ext(name) == ""
		isMountPoint := slices.ContainsFunc(c.Mounts, func(m dockerMount) bool { return m.Destination == name })
		if isFolder[name] || inWorkDir == "" || isOfSystem || !isState || isEmptyScratch || isMountPoint {
			continue
		}
		folder := path.Dir(name)
		hasMount := slices.ContainsFunc(c.Mounts, func(m dockerMount) bool {
			return fileset.Within(m.Destination, folder)
		})
		if _, hasWorkDir := below(c.workDir(), folder); !hasWorkDir && !hasMount {
			name = folder
		}
		data = append(data, name)
	}
	return fileset.Roots(data)
}
