package setup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/botnode/botnode/cli/setup/pm2"
	"github.com/botnode/botnode/internal/base/shellword"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
)

// This file finds out how Docker has run the bot: which volumes and variables come along, and what stays behind. It
// asks the engine, which knows what really ran, and takes only a project's name from a compose file.

// volumesFolder is where the bot's folder gets the volumes from outside of the container's working folder.
const volumesFolder = "volumes"

// container is a part of what `docker inspect` prints. JSON's names are matched whatever their case.
type container struct {
	Name   string `json:"name"`
	Config struct {
		Env        []string `json:"env"`
		WorkingDir string   `json:"workingdir"`
	} `json:"config"`
	Mounts []dockerMount `json:"mounts"`
}

type dockerMount struct {
	Type        string `json:"type"`
	Name        string `json:"name"`
	Source      string `json:"source"`
	Destination string `json:"destination"`
}

// String implements fmt.Stringer.
func (m dockerMount) String() string { return cmp.Or(m.Name, m.Source) + " at " + m.Destination }

// dockerProject is what Docker has of a server's folder. Its zero value says that Docker has nothing.
type dockerProject struct {
	// bot names the bot's container, and app has its variables. app is nil if there is no such container.
	bot    string
	app    *pm2.App
	mounts []mount
	// folder is the project's path on its host, without links.
	folder string

	notes    []string
	warnings []warning
	problems []problem
}

// readProject asks Docker about a folder, which gets the volumes of the bot's container.
func (f *Folder) readProject(ctx context.Context, notBots []string) (dockerProject, error) {
	out, err := f.look(ctx, script("rivals", "starters", "containers"), "\n")
	if err != nil {
		return dockerProject{}, err
	}
	d, err := projectOf(out, f, notBots)
	f.mounts = d.mounts
	return d, err
}

// projectOf reads the output of scripts/containers.sh.
func projectOf(output string, f *Folder, notBots []string) (d dockerProject, err error) {
	found := readOldBot(output)
	bots, _ := found.without(nodeName(f.Host), notBots)
	var candidates, others []*container
	for _, text := range valuesOf(output, "container") {
		c := &container{}
		if json.Unmarshal([]byte(text), c) != nil { // the error might quote a secret
			return d, fmt.Errorf("--from: Docker on %s describes a container in an unknown way", f.Host)
		}
		c.Name = strings.TrimPrefix(c.Name, "/")
		if slices.ContainsFunc(bots.starters, func(s starter) bool { return s.name == c.Name }) {
			candidates = append(candidates, c)
		} else {
			others = append(others, c)
		}
	}
	withToken := slices.DeleteFunc(slices.Clone(candidates), func(c *container) bool { return !c.hasToken() })
	if len(withToken) == 1 {
		others = append(others, slices.DeleteFunc(candidates, (*container).hasToken)...)
		candidates = withToken
	}
	switch {
	case len(candidates) == 1:
		d.take(candidates[0], output)
	case len(candidates) > 1:
		d.refuseSeveral(bots, f)
	case len(others) == 0:
		d.checkWithoutContainers(output, f)
	}
	for _, c := range others {
		d.notes = append(d.notes, c.leftBehind())
	}
	return d, nil
}

func (c *container) variables() map[string]string {
	env := map[string]string{}
	for _, entry := range c.Config.Env {
		if name, value, isSet := strings.Cut(entry, "="); isSet {
			env[name] = value
		}
	}
	return env
}

func (c *container) hasToken() bool {
	isToken := func(value string) bool { return pm2.TokenIn(value) != "" }
	return slices.ContainsFunc(slices.Collect(maps.Values(c.variables())), isToken)
}

func (c *container) leftBehind() string {
	parts := []string{"the container " + c.Name + " stays behind"}
	for _, m := range c.Mounts {
		parts = append(parts, "with "+m.String())
	}
	return strings.Join(parts, ", ") + "; outside of Docker, the bot doesn't reach it by the name of its service"
}

func (d *dockerProject) refuseSeveral(bots *oldBot, f *Folder) {
	var ways []string
	for _, s := range bots.starters {
		if s.name != "" {
			ways = append(ways, "--not-bot "+shellword.Quote(entryName(nodeName(f.Host), s.folder, s.name)))
		}
	}
	d.problems = append(d.problems, problem{
		what: "several containers of " + f.String() + " may be the bot",
		cure: "add all of these but the bot's: " + strings.Join(ways, " "),
	})
}

// checkWithoutContainers is for a project after `docker compose down`, which keeps the volumes.
func (d *dockerProject) checkWithoutContainers(output string, f *Folder) {
	const cure = "run `docker compose create` in that folder, which starts nothing"
	if volumes := valuesOf(output, "volume"); len(volumes) > 0 {
		d.problems = append(d.problems, problem{
			what: fmt.Sprintf("%s has the volumes %s, and no container that tells which are the bot's",
				f, strings.Join(volumes, ", ")),
			cure: cure,
		})
	} else if len(valuesOf(output, "compose")) > 0 {
		d.notes = append(d.notes, fmt.Sprintf("%s has a compose file, but Docker shows this login no container of it, "+
			"so no volume or variable comes from there. If the bot has run in one, start Docker, and %s", f, cure))
	}
}

// take makes a container the bot's.
func (d *dockerProject) take(c *container, output string) {
	d.bot = c.Name
	d.folder = cmp.Or(valuesOf(output, "folder")...)
	workDir := path.Clean("/" + c.Config.WorkingDir)
	env := c.variables()
	// places has the paths in the bot's folder, by those in the container.
	places := map[string]string{}
	if workDir != "/" {
		places[workDir] = ""
	}
	for _, m := range c.Mounts {
		inProject, isInProject := below(m.Source, d.folder)
		at, isInside := below(m.Destination, workDir)
		if rest, isAbove := below(workDir, m.Destination); isAbove {
			m.Source = path.Join(m.Source, rest)
			inProject, isInProject = below(m.Source, d.folder)
			isInside = true
		}
		switch {
		case isInside:
		case isInProject:
			at = inProject
		default:
			at = volumesFolder + m.Destination
		}
		isInPlace := isInProject && inProject == at
		isOfHost := m.Type != "volume" && !isInProject && (!isInside || workDir == "/")
		switch {
		case m.Source == "" || filekind.Is(at, filekind.Local): // a tmpfs, or node_modules
			continue
		case isInPlace:
		case isOfHost || slices.Contains(valuesOf(output, "file"), m.Source):
			d.notes = append(d.notes, fmt.Sprintf("%s: %s stays behind; if the bot needs that, copy it into %s",
				c.Name, m, d.folder))
			continue
		case slices.Contains(valuesOf(output, "detached"), m.Name):
			d.mounts = append(d.mounts, mount{path: at})
		default:
			d.mounts = append(d.mounts, mount{path: at, dir: m.Source})
			d.notes = append(d.notes, fmt.Sprintf("%s: %s counts as ./%s in the bot's folder", c.Name, m, at))
		}
		if !isInside || workDir == "/" {
			places[m.Destination] = at
			d.warnUnlessNamed(m, at, env)
		}
	}
	d.app = pm2.OfContainer(c.Name, env)
	d.app.NoCommand = errors.New("a container's command is for its image")
	d.movePaths(places)
}

// below returns the way from a folder to a path that is in it, or "" for the folder itself.
func below(name, folder string) (string, bool) {
	rest, ok := strings.CutPrefix(name+"/", strings.TrimSuffix(folder, "/")+"/")
	if !ok {
		return "", false
	}
	return strings.TrimSuffix(rest, "/"), true
}

// warnUnlessNamed is for a mount that gets another path. If no variable has the old one, the code or a file has it.
func (d *dockerProject) warnUnlessNamed(m dockerMount, at string, env map[string]string) {
	for _, value := range env {
		if strings.Contains(value+"/", m.Destination+"/") {
			return
		}
	}
	d.warnings = append(d.warnings, warning{
		what: fmt.Sprintf("the servers have no %s: what %s has there becomes ./%s", m.Destination, d.bot, at),
		choices: []string{
			"if the bot's code or settings have the old path, change it to the new one",
			"if the bot doesn't need those files, add --leave " + pathWord(cmp.Or(at, "PATH")),
		},
	})
}

// movePaths makes the variables lead into the bot's folder. A URL is only named, since libraries disagree on what a
// relative path in one is relative to.
func (d *dockerProject) movePaths(places map[string]string) {
	innermostFirst := slices.Sorted(maps.Keys(places))
	slices.Reverse(innermostFirst)
	for _, name := range slices.Sorted(maps.Keys(d.app.Env)) {
		value := d.app.Env[name]
		for _, old := range innermostFirst {
			if _, isInside := below(value, old); isInside {
				d.app.Env[name] = strings.TrimSuffix("./"+places[old], "/") + value[len(old):]
				d.notes = append(d.notes, fmt.Sprintf("%s: the path in %s becomes a relative one", d.bot, name))
				break
			}
			if strings.Contains(value, old+"/") && !strings.HasPrefix(value, "http") {
				d.warnings = append(d.warnings, warning{
					what:    fmt.Sprintf("%s has the container's path %s, which becomes ./%s", name, old, places[old]),
					choices: []string{"correct it with `botnode env set " + name + "`, before you stop the old bot"},
				})
				break
			}
		}
	}
}
