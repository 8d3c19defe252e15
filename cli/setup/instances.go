package setup

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/hosts/instance"
	"github.com/botnode/botnode/internal/hosts/ssh"
)

// This file chooses the instance that the bot has on each host.

// usedInstance is an instance of which a host has folders.
type usedInstance struct {
	instance.Instance
	// cluster is the id of the cluster whose data is there, and bot is explained at botOf. Either may be "".
	cluster, bot string
}

// unmarkedFiles is an instance whose folders have files, but no settings with the bot's id.
type unmarkedFiles struct {
	instance.Instance
	hasBackups bool
}

// lookAtInstances fills in a host's instances and listeners. mark is the input of scripts/rivals.sh.
func (m *machine) lookAtInstances(ctx context.Context, mark string) error {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	out, err := output(ctx, m.host, ssh.Script{
		Text: script("rivals", "owner", "instances"), Root: true, Stdin: strings.NewReader(mark),
	})
	m.readInstances(out)
	return err
}

// readInstances takes in the output of scripts/instances.sh.
func (m *machine) readInstances(output string) {
	known := func(word string) string {
		if word == "-" {
			return ""
		}
		return word
	}
	for line := range strings.Lines(output) {
		switch words := strings.Fields(line); {
		case len(words) == 2 && words[0] == "listener":
			m.listeners = append(m.listeners, words[1])
		case len(words) == 3 && words[0] == "files" && words[2] != "marked":
			if in, err := instance.Parse(words[1]); err == nil {
				m.unmarked = append(m.unmarked, unmarkedFiles{Instance: in, hasBackups: words[2] == "backups"})
			}
		case len(words) == 4 && words[0] == "instance":
			if in, err := instance.Parse(words[1]); err == nil {
				m.used = append(m.used, usedInstance{Instance: in, cluster: known(words[2]), bot: known(words[3])})
			}
		}
	}
}

// chooseInstances gives each machine the instance that the bot has there already, or else a free one. It prefers one
// number on all hosts, so that one rule of a firewall serves them all.
func (f *facts) chooseInstances() {
	var preferred []instance.Instance
	var lacking []*machine
	for _, m := range f.machines {
		if own, ok := f.ownInstance(m); ok {
			m.instance = own
			preferred = append(preferred, own)
		} else {
			lacking = append(lacking, m)
		}
	}
	all := slices.Collect(instance.All())
	freeOnAll := slices.DeleteFunc(slices.Clone(all), func(in instance.Instance) bool {
		return slices.ContainsFunc(lacking, func(m *machine) bool { return m.wanted && !f.isFree(m, in) })
	})
	for _, m := range lacking {
		var former []instance.Instance
		if f.known.MadeFor(m.host) {
			former = append(former, f.known.InstanceAt(m.host))
		}
		choices := slices.Concat(former, preferred, freeOnAll, all)
		if i := slices.IndexFunc(choices, func(in instance.Instance) bool { return f.isFree(m, in) }); i >= 0 {
			m.instance = choices[i]
		} else {
			m.err = fmt.Errorf("%s has no room for another bot: it has %d", m.host, instance.Max)
		}
	}
}

// ownInstance returns the instance that the bot has on a host. If there is none, but a node whose bot can't be told, it
// returns that one: the plan then refuses to make what may be the bot's second cluster.
func (f *facts) ownInstance(m *machine) (_ instance.Instance, ok bool) {
	isUnclear := func(u usedInstance) bool { return u.cluster != "" && (u.bot == "" || f.botID == "") }
	for _, fits := range []func(usedInstance) bool{
		func(u usedInstance) bool { return u.bot != "" && u.bot == f.botID },
		func(u usedInstance) bool { return isUnclear(u) && u.cluster == f.known.Cluster },
		isUnclear,
	} {
		if i := slices.IndexFunc(m.used, fits); i >= 0 {
			return m.used[i].Instance, true
		}
	}
	return instance.Instance{}, false
}

// isFree reports whether a bot that is new to a machine can have an instance. A program on the first instance's ports
// may be a node of this bot that was started by hand, so the plan refuses that, and doesn't go on to the next instance.
func (f *facts) isFree(m *machine, in instance.Instance) bool {
	hasOwner := slices.ContainsFunc(m.used, func(u usedInstance) bool { return u.Instance == in && u.bot != "" })
	hasPorts := in.IsFirst() || len(m.takenPorts(in)) == 0
	return !hasOwner && hasPorts && !f.hasForeignFiles(m, in)
}

// hasForeignFiles reports whether an instance's folders have files of which nothing shows that they are this bot's. The
// install would give them to the bot's user, and --uninstall would delete them.
func (f *facts) hasForeignFiles(m *machine, in instance.Instance) bool {
	from := f.request.From
	isNamed := from != nil && nodeName(from.Host) == nodeName(m.host) && path.Clean(from.Dir) == in.BotDir()
	hasBeenThere := f.known.MadeFor(m.host) && f.known.InstanceAt(m.host) == in
	return !isNamed && !hasBeenThere && slices.ContainsFunc(m.unmarked, func(u unmarkedFiles) bool {
		mayBeRestored := f.request.Restore && u.hasBackups // their key tells whose they are
		return u.Instance == in && !mayBeRestored
	})
}

// takenPorts returns those ports of an instance on which a program listens.
func (m *machine) takenPorts(in instance.Instance) []string {
	ports := []string{in.ClusterPort(), in.AdminPort()}
	return slices.DeleteFunc(ports, func(port string) bool { return !slices.Contains(m.listeners, port) })
}

// otherBots counts the machine's instances that other bots have.
func (m *machine) otherBots() (count int) {
	for _, u := range m.used {
		if u.Instance != m.instance && u.bot != "" {
			count++
		}
	}
	return count
}

// wantedNodes returns the nodes of the wanted hosts, as the project's secrets keep them.
func (f *facts) wantedNodes() (texts []string) {
	for _, m := range f.wanted() {
		texts = append(texts, m.node().String())
	}
	return texts
}

// perHost describes something that each of some machines has: once if all have the same, or else with each host.
func perHost(machines []*machine, of func(*machine) string) string {
	var values, withHosts []string
	for _, m := range machines {
		values = append(values, of(m))
		withHosts = append(withHosts, of(m)+" on "+m.host.String())
	}
	if values = slices.Compact(values); len(values) == 1 {
		return values[0]
	}
	return strings.Join(withHosts, ", ")
}

// noteInstances tells of the ports that new nodes need, and of the bots beside which they are installed.
func (p *planner) noteInstances(joining []*machine) {
	for _, m := range joining {
		if others := m.otherBots(); others > 0 {
			p.note("%s keeps its %s unchanged. This one gets its own service and user, %s, and the folder %s",
				m.host, plural.Of(others, "other bot"), m.instance.Name(), m.instance.BotDir())
		} else if len(m.unmarked) > 0 && !m.instance.IsFirst() {
			other := m.unmarked[0]
			p.note("%s has other files in %s or %s, which stay as they are; this bot gets %s. If they are its own, "+
				"add --from %s", m.host, other.BotDir(), other.BackupDir(), m.instance.BotDir(),
				&Folder{Host: m.host, Dir: other.BotDir()})
		}
	}
	if len(joining) > 0 && len(p.wanted()) > 1 {
		p.note("the hosts have to reach each other by TCP and UDP, at port %s", perHost(p.wanted(), (*machine).port))
	}
}
