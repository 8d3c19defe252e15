package setup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/botnode/botnode/cli/setup/pm2"
	"github.com/botnode/botnode/internal/base/shellword"
)

// This file finds out how Docker has run the bot: which volumes and variables come along, and what stays behind. It
// asks the engine, which knows what really ran, and takes only a project's name from a compose file.

// projectLabel is the label in which Compose names the folder of a container's project.
const projectLabel = "com.docker.compose.project.working_dir"

// container is a part of what `docker inspect` prints. JSON's names are matched whatever their case.
type container struct {
	Name   string `json:"name"`
	Config struct {
		Env          []string            `json:"env"`
		WorkingDir   string              `json:"workingdir"`
		Labels       map[string]string   `json:"labels"`
		ExposedPorts map[string]struct{} `json:"exposedports"`
	} `json:"config"`
	HostConfig struct {
		NetworkMode  string                   `json:"networkmode"`
		PortBindings map[string][]portBinding `json:"portbindings"`
		ExtraHosts   []string                 `json:"extrahosts"` // each is NAME:ADDRESS
		Links        []string                 `json:"links"`      // each ends in /NAME
	} `json:"hostconfig"`
	NetworkSettings struct {
		Networks map[string]dockerNetwork `json:"networks"`
	} `json:"networksettings"`
	Mounts []dockerMount `json:"mounts"`
}

type portBinding struct {
	HostIP   string `json:"hostip"`
	HostPort string `json:"hostport"`
}

type dockerNetwork struct {
	Aliases   []string `json:"aliases"`
	IPAddress string   `json:"ipaddress"`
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
	bot string
	app *pm2.App
	// folder is the project's path on its host, without links.
	folder  string
	choices choices

	layout
	placed []placedMount
	// places has the paths in the bot's folder, by those in the container.
	places map[string]string
	// hosts are the names and addresses that the bot reaches only inside of Docker.
	hosts []string
	zone  string // see zoneOf

	notes    []string
	problems []problem
	// afterStop is what the owner has accepted to do once the old bot is stopped.
	afterStop []string
}

// readProject asks Docker about a folder, which gets the volumes of the bot's container.
func (f *Folder) readProject(ctx context.Context, chosen choices) (dockerProject, error) {
	out, err := f.look(ctx, script("rivals", "starters", "saved", "containers"), "\n")
	if err != nil {
		return dockerProject{}, err
	}
	d, err := projectOf(out, f, chosen)
	f.layout = d.layout
	return d, err
}

// projectOf reads the output of scripts/containers.sh.
func projectOf(output string, f *Folder, chosen choices) (dockerProject, error) {
	d := dockerProject{folder: cmp.Or(valuesOf(output, "folder")...), choices: chosen}
	all, allOK := containersIn(output, "container")
	neighbours, neighboursOK := containersIn(output, "neighbour")
	if !allOK || !neighboursOK {
		return d, fmt.Errorf("--from: Docker on %s describes a container in an unknown way", f.Host)
	}
	found := readOldBot(output)
	bots, _ := found.without(nodeName(f.Host), chosen.notBots)
	candidates := slices.DeleteFunc(slices.Clone(all), func(c *container) bool {
		return !slices.ContainsFunc(bots.starters, func(s starter) bool { return s.name == c.Name })
	})
	others := slices.DeleteFunc(all, func(c *container) bool { return slices.Contains(candidates, c) })
	switch {
	case len(candidates) == 1:
		d.take(candidates[0], output)
		d.hosts = candidates[0].hostsAmong(others, neighbours)
	case len(candidates) > 1:
		d.refuseSeveral(bots, f)
		return d, nil
	case len(others) == 0:
		d.checkWithoutContainers(output, f)
	}
	for _, c := range others {
		d.notes = append(d.notes, c.leftBehind())
		d.leaveFilesOf(c)
	}
	return d, nil
}

// containersIn reads the lines with a key. It returns no error, since that might quote a secret.
func containersIn(output, key string) (all []*container, ok bool) {
	for _, text := range valuesOf(output, key) {
		c := &container{}
		if json.Unmarshal([]byte(text), c) != nil {
			return nil, false
		}
		c.Name = strings.TrimPrefix(c.Name, "/")
		all = append(all, c)
	}
	return all, true
}

// valuesIn is valuesOf for the lines that are about the container.
func (c *container) valuesIn(output, key string) []string { return valuesOf(output, key+" /"+c.Name) }

func (c *container) workDir() string { return path.Clean("/" + c.Config.WorkingDir) }

// hostsAmong returns the names and addresses by which the container reaches its host, the others of its project, and
// those of its networks.
func (c *container) hostsAmong(ofProject, neighbours []*container) []string {
	hosts := []string{"host.docker.internal"}
	for _, entry := range c.HostConfig.ExtraHosts {
		name, _, _ := strings.Cut(entry, ":")
		hosts = append(hosts, name)
	}
	for _, link := range c.HostConfig.Links {
		hosts = append(hosts, path.Base(link))
	}
	for _, other := range ofProject {
		hosts = append(hosts, other.Name, other.Config.Labels["com.docker.compose.service"])
	}
	for _, other := range slices.Concat(ofProject, neighbours) {
		for name, network := range other.NetworkSettings.Networks {
			if _, isShared := c.NetworkSettings.Networks[name]; isShared && name != "host" {
				hosts = append(append(hosts, other.Name, network.IPAddress), network.Aliases...)
			}
		}
	}
	hosts = slices.DeleteFunc(hosts, func(host string) bool { return host == "" })
	return slices.Compact(slices.Sorted(slices.Values(hosts)))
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

func (c *container) leftBehind() string {
	parts := []string{"the container " + c.Name + " stays behind"}
	for _, m := range c.Mounts {
		parts = append(parts, "with "+m.String())
	}
	return strings.Join(parts, ", ")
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
	} else if len(valuesOf(output, "compose")) > 0 && len(valuesOf(output, "installed")) > 0 {
		d.ask(question{
			what: f.String() + " has a compose file, but Docker shows this login no container of it, " +
				"so no volume or variable would come from there",
			cure:   "if the bot has run in one, start Docker, and " + cure,
			accept: "compose",
		})
	}
}

// take makes a container the bot's.
func (d *dockerProject) take(c *container, output string) {
	d.bot = c.Name
	d.placeMounts(c, output)
	d.checkWritten(c, c.valuesIn(output, "written"))
	d.checkPorts(c, c.valuesIn(output, "listens"))
	d.zone = zoneOf(c, output)
	d.app = pm2.OfContainer(c.Name, c.variables())
	d.app.NoCommand = errors.New("a container's command is for its image")
	d.takeVariables()
}
