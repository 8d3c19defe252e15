package setup

import (
	"fmt"
	"slices"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/hosts/project"
)

// This file plans --uninstall. Nothing is deleted before all is saved and all nodes are off.

// The actions of --uninstall, in their order.
const (
	stopBot   action = "stop"      // stops the worker, so that its files are final
	export    action = "export"    // writes the folder in which the bot runs without botnode
	turnOff   action = "off"       // turns off all nodes
	uninstall action = "uninstall" // removes the bot's instance from one host
	forget    action = "forget"    // removes the project
)

const cureRepairFirst = "run `botnode setup` to bring the cluster back, with --restore if its data is lost, " +
	"and then this command again"

// installed returns the machines on which the bot has an instance.
func (f *facts) installed() []*machine {
	return f.machinesThat(func(m *machine) bool {
		isOwn := func(u usedInstance) bool { return u.Instance == m.instance && u.bot == f.botID }
		return m.err == nil && f.botID != "" && slices.ContainsFunc(m.used, isOwn)
	})
}

func (p *planner) planUninstall() {
	p.checkUninstallHosts()
	if len(p.problems) > 0 || !p.isSameKindOfBot() {
		return
	}
	hosts := p.installed()
	if !p.isExported() {
		p.planExport(hosts)
	}
	for _, m := range hosts {
		in := m.instance
		dirs := []string{in.BotDir(), in.DataDir(), in.BackupDir(), in.SettingsDir()}
		p.add(step{action: uninstall, on: m}, "remove from %s the service and the user %s, and all in %s",
			m.host, in.Name(), strings.Join(dirs, ", "))
	}
	p.add(step{action: forget}, "delete %s, and the project's tokens", project.FileName)
	for _, m := range hosts {
		if m.otherBots() > 0 {
			p.note("the other bots on %s stay as they are", m.host)
		}
	}
	if len(hosts) > 0 {
		p.note("%s", p.journalNote())
	}
	if url := p.settings()[s3Variable]; url != "" {
		p.note("the backups in %s stay", url)
	}
}

// journalNote says what an uninstall can't remove: systemd deletes no lines of a single service.
func (f *facts) journalNote() string {
	secrets := "as `botnode logs` has shown it"
	if f.request.inGo {
		secrets = "with any secret that it has printed"
	}
	return "the bot's output stays in systemd's journal on its hosts, " + secrets + ", until that drops old lines. " +
		"`journalctl --rotate --vacuum-time=1s` there deletes the journal of all services"
}

// checkUninstallHosts refuses unless each host that has the bot is named, and has answered or is given up.
func (p *planner) checkUninstallHosts() {
	if p.botID == "" {
		p.refuse(cureNoToken, "without its Discord token, the bot can't be told from others")
		return
	}
	if p.hasOtherToken && p.request.Confirm == nil {
		p.refuse("check that you are in the right folder, and leave out --yes",
			"this folder has another bot's token, but its %s would remove the project's bot", project.FileName)
	}
	hosts := p.installed()
	for _, m := range p.machines {
		isGivenUp := p.isRemoved(api.Node{}, m)
		switch {
		case m.err != nil && isGivenUp:
			p.note("%s can't be reached, and keeps what it has of the bot. The files that only it has aren't saved. "+
				"If it comes back, run `botnode setup --uninstall %s` with the bot's token", m.host, m.host)
		case m.err != nil:
			p.refuse("if the machine is gone, leave it out, and add --remove "+nodeName(m.host), "%v", m.err)
		case m.cluster() != "" && !slices.Contains(hosts, m):
			p.refuse("remove that node by hand", "%s has a node that `botnode setup` didn't install, in %s",
				m.host, m.dataDir())
		case m.cluster() != "" && m.cluster() != p.members()[0].cluster():
			p.refuseTwoClusters(p.members()[0], m)
		case m.cluster() != "" && !m.wanted:
			p.refuse("to uninstall the bot, name all hosts or none. To take one machine out of the cluster, "+
				"use --remove without --uninstall", "--uninstall removes the whole bot, which also runs on %s", m.host)
		}
	}
	if p.cluster == nil {
		return
	}
	for _, n := range p.cluster.status.Nodes {
		if p.machineOf(n) == nil && n.State != "unknown" {
			p.refuse("name its host too", "the cluster has the node %s (%s), which is on none of these hosts",
				n.ID, n.ClusterAddr)
		}
	}
}

// isExported reports whether an interrupted run has saved all, and no node has been started since.
func (p *planner) isExported() bool {
	isRunning := func(m *machine) bool { return m.active || m.enabled }
	return p.hasExport && !slices.ContainsFunc(p.installed(), isRunning)
}

// planExport saves all that the cluster and the hosts have, and turns the nodes off.
func (p *planner) planExport(hosts []*machine) {
	switch {
	case len(hosts) == 0:
		p.refuse("name the hosts on which it was set up, or check which token this folder has",
			"none of these hosts has this bot")
	case p.cluster != nil && p.request.inGo:
		p.planGoExport()
	case p.cluster != nil:
		p.via = p.machinesThat(func(m *machine) bool { return m.active && m.cluster() != "" })[0]
		p.add(step{action: stopBot}, "stop the bot")
		p.add(step{action: export}, "save a backup in %s, and the bot's code, files and variables in %s",
			p.known.BackupDir(), p.request.ExportDir)
		p.note("the bot is offline from the first step on")
		p.note("its logs aren't saved here; to keep them, first run `botnode logs --since 30d > FILE`")
	case p.hadCluster():
		p.refuse(cureRepairFirst, "the bot's data can't be saved, since its cluster doesn't work")
	case len(p.members()) > 0:
		m := p.members()[0]
		p.refuse(fmt.Sprintf("%s. If you have saved the bot already, run %s there, and move %s aside",
			cureRepairFirst, m.stopCommand(), m.dataDir()),
			"the data on %s can't be saved, since its cluster doesn't work", m.host)
	default: // a first setup has failed, or the host was removed from the cluster
		p.add(step{action: export}, "save what the hosts have of the bot in %s", p.request.ExportDir)
		p.note("the bot has no cluster here, so only its folders and its newest backups are saved")
	}
	p.add(step{action: turnOff}, "turn off the bot's nodes")
}
