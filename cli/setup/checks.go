package setup

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/operator/errs"
)

// This file checks whether the wanted hosts can run the bot.

const (
	// minFreeBytes leaves room for the binary, the log, a few releases and their dependencies.
	minFreeBytes = 1 << 30
	// maxClockSkew is the limit of `botnode doctor`.
	maxClockSkew = 2 * time.Second
)

func (p *planner) checkHosts() {
	var seen []*machine
	for _, m := range p.wanted() {
		if m.err != nil {
			p.refuse(p.cureOfFailedLook(m), "%v", m.err)
			continue
		}
		// A member's faults must not keep the user from replacing another machine.
		for _, fault := range slices.Concat(m.faults(), m.lacksFor(&p.bot.needs)) {
			if m.cluster() == "" {
				p.problems = append(p.problems, fault)
			} else {
				p.note("%s; %s", fault.what, fault.cure)
			}
		}
		for _, other := range seen {
			p.checkPair(other, m)
		}
		seen = append(seen, m)
	}
	for _, to := range seen {
		p.checkPort(seen, to)
	}
}

func (p *planner) cureOfFailedLook(m *machine) string {
	destination := m.host.String()
	if m.host.Port != 0 {
		destination = "ssh://" + destination // ssh reads a port only from a URL
	}
	cure := cmp.Or(errs.Hint(m.err), "check that `ssh "+destination+"` logs in")
	if errors.Is(m.err, ssh.ErrUnreachable) && p.known.MadeFor(m.host) {
		cure += ". If the machine is gone, name another in its place, and add --remove " + nodeName(m.host)
	}
	return cure
}

// faults returns what keeps a machine from running any node.
func (m *machine) faults() (faults []problem) {
	add := func(cure, format string, args ...any) {
		faults = append(faults, problem{what: m.host.String() + " " + fmt.Sprintf(format, args...), cure: cure})
	}
	const other = "use another machine, such as one with Debian or Ubuntu, or install by hand (docs/install.md)"
	switch {
	case m.system != "Linux" || m.arch() == "":
		add(other, "is %s on %s, and not Linux on x86-64 or ARM64", m.system, m.processor)
	case !m.systemd:
		add(other, "doesn't run systemd")
	}
	if m.freeBytes > 0 && m.freeBytes < minFreeBytes {
		add("free 1 GiB for each of /var/lib, /opt and /usr/local; `df -h` shows the disks",
			"has only %d MiB of disk left", m.freeBytes>>20)
	}
	if m.addr == "" && !m.hasLostAddr() { // checkAddrs says more
		add("give its address with --addr "+m.host.Name+"=IP", "has no address at which other machines could reach it")
	}
	hasUnit := m.active || m.enabled
	if hasUnit && m.record == nil && !m.managed {
		add("if that node has nothing that you need, run `systemctl disable --now "+m.instance.Name()+"` there",
			"has a service %s that `botnode setup` didn't install", m.instance.Name())
	}
	if taken := m.takenPorts(m.instance); len(taken) > 0 && !m.active {
		add("stop the program that `ss -ltnp` shows there", "already has a program on port %s", taken[0])
	}
	return faults
}

// lacksFor returns the programs that a machine lacks for the bot, or has in a wrong version.
func (m *machine) lacksFor(n *needs) (faults []problem) {
	lacks := slices.Clone(m.lacks)
	if n.venv && len(m.withoutVenv) > 0 {
		lacks = append(lacks, m.withoutVenv[0]+"-venv")
	}
	if len(lacks) > 0 {
		faults = append(faults, problem{
			what: fmt.Sprintf("%s lacks %s (a service can't use a program in a user's home, as those of nvm are)",
				m.host, strings.Join(lacks, ", ")),
			cure: "run there, as root: " + installCommands(m.installer, lacks),
		})
	}
	for _, program := range slices.Sorted(maps.Keys(m.runtimes)) {
		if unmet, ok := n.unmetBy(program, m.runtimes[program]); ok {
			faults = append(faults, problem{
				what: fmt.Sprintf("%s has %s %s, but %s asks for %s", m.host, program, m.runtimes[program],
					unmet.source, unmet.text),
				cure: "install such a version there, so that /usr/local/bin/" + program + " or /usr/bin/" + program +
					" is it; " + runtimeSources[unmet.program],
			})
		}
	}
	return faults
}

var runtimeSources = map[string]string{
	"node": "https://nodejs.org/en/download has archives to unpack into /usr/local",
	"python": "with uv: UV_PYTHON_INSTALL_DIR=/opt/python UV_PYTHON_BIN_DIR=/usr/local/bin " +
		"uv python install --default VERSION",
}

// installCommands returns a command line that installs programs, for the system with the given package manager.
func installCommands(installer string, programs []string) string {
	systemInstall := map[string]string{
		"apt-get": "apt-get update && apt-get install -y", "dnf": "dnf install -y",
		"zypper": "zypper install -y", "pacman": "pacman -S",
	}
	packageOf := map[string]string{
		"node": "nodejs", "npx": "npm",
		"find": "findutils", "flock": "util-linux", "timeout": "coreutils", "useradd": "shadow-utils",
	}
	if installer == "apt-get" {
		packageOf["useradd"] = "passwd"
		packageOf["python3"] = "python3-venv"
		packageOf["python"] = "python-is-python3"
	}
	var packages, later []string
	for _, program := range programs {
		switch program {
		case "pnpm", "yarn", "bun":
			packages = append(packages, "npm")
			later = append(later, "npm install -g "+program)
		case "uv", "poetry", "pdm", "pipenv":
			packages = append(packages, "pipx")
			later = append(later, "PIPX_HOME=/opt/pipx PIPX_BIN_DIR=/usr/local/bin pipx install "+program)
		default:
			packages = append(packages, cmp.Or(packageOf[program], program))
		}
	}
	slices.Sort(packages)
	first := cmp.Or(systemInstall[installer], "install") + " " + strings.Join(slices.Compact(packages), " ")
	return strings.Join(append([]string{first}, later...), " && ")
}

// checkPair checks that two hosts can be in one cluster.
func (p *planner) checkPair(a, b *machine) {
	sameAddr := a.addr != "" && a.addr == b.addr
	if sameAddr || a.id == b.id {
		p.refuse("name each machine once. If they are two machines, give their addresses with --addr HOST=IP",
			"%s and %s have the same address or name", a.host, b.host)
	}
	apart := max(a.minAhead-b.maxAhead, b.minAhead-a.maxAhead)
	if apart <= maxClockSkew {
		return
	}
	const cure = "run `timedatectl set-ntp true` on both"
	what := fmt.Sprintf("the clocks of %s and %s are at least %s apart", a.host, b.host, apart.Truncate(time.Second))
	if a.cluster() != "" && b.cluster() != "" {
		p.note("%s; %s", what, cure)
	} else {
		p.refuse(cure, "%s", what)
	}
}

// checkPort reports the hosts that can't reach one host.
func (p *planner) checkPort(hosts []*machine, to *machine) {
	var names, rules []string
	for _, from := range hosts {
		if slices.Contains(from.unreached, to) {
			names = append(names, from.host.String())
			rules = append(rules, "ufw allow from "+from.addr+" to any port "+to.port())
		}
	}
	if len(names) > 0 {
		p.refuse(fmt.Sprintf("open that port for TCP and UDP, also in your provider's firewall. With ufw, run there: "+
			"%s. If the others know the host by another address, add --addr %s=IP",
			strings.Join(rules, " && "), to.host.Name),
			"%s can't be reached at %s from %s", to.host, to.clusterAddr(), strings.Join(names, " and "))
	}
}
