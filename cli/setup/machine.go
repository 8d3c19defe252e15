package setup

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/internal/hosts/instance"
	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/hosts/tunnel"
)

// machine is what a look has found at one host.
type machine struct {
	host ssh.Host
	// wanted says that the host is to be in the cluster. The others were in it earlier, or are named by --remove.
	wanted bool
	// err says why the look has failed. The fields below are then empty.
	err error

	system, processor string // as uname prints them
	systemd           bool
	installer         string            // the system's package manager, or ""
	lacks             []string          // programs
	withoutVenv       []string          // the Pythons that can't make a virtual environment
	runtimes          map[string]string // versions, by the name of the program
	freeBytes         int64             // on the fullest disk that botnode uses; 0 if unknown
	// The host's clock is ahead of this computer's by at least minAhead, and by at most maxAhead.
	minAhead, maxAhead time.Duration
	loginAddr          string     // the host's own address that ssh has arrived at
	addrs              []string   // of its network interfaces
	listeners          []string   // the ports on which a program listens
	unreached          []*machine // the wanted hosts whose cluster port it can't reach
	noDiscord          string     // why it can't reach Discord, or ""
	oldBot

	used     []usedInstance
	unmarked []unmarkedFiles
	// instance is the one that the bot has, or is going to get. The fields below are those of that instance.
	instance instance.Instance

	identity        identity
	record          *record // nil if setup has never installed a node here
	active, enabled bool    // the state of the unit
	managed         bool    // setup has written the unit's settings
	version         string  // of the installed botnode
	token           string  // the node's own admin token
	// trial is what an unfinished deploy of a bot in Go has started here, or nil. builds are the sums of its binaries.
	trial  *record
	builds []string
	// recordsSum identifies the record and the trial that this run has last seen here.
	recordsSum string

	// id and addr are the name and the IP address that the host's node has, or is going to get.
	id, addr string
	// startedAddr is the address with which this run has started the node, or "".
	startedAddr string
}

// identity is the part of a node's file node.json that says where the node belongs.
type identity struct {
	Node    string `json:"node_id"`
	Cluster string `json:"cluster_id"`
	// Founding is the cluster's id until the node has finished creating that cluster.
	Founding string `json:"bootstrapping"`
}

// cluster returns the id of the cluster whose data the machine has, or "".
func (m *machine) cluster() string { return cmp.Or(m.identity.Cluster, m.identity.Founding) }

// port returns the port at which the other nodes reach the machine's.
func (m *machine) port() string { return m.instance.ClusterPort() }

// node returns the way to the admin API of the machine's node.
func (m *machine) node() tunnel.Node { return tunnel.Node{Host: m.host, Instance: m.instance} }

// script is the function script for the scripts that concern the machine's instance. It sets their variables.
func (m *machine) script(names ...string) string {
	in := m.instance
	return fmt.Sprintf("service=%s settings_dir=%s data_dir=%s bot_dir=%s backup_dir=%s binary=%s builds_dir=%s\n",
		in.Name(), in.SettingsDir(), in.DataDir(), in.BotDir(), in.BackupDir(), in.Binary(), in.BuildsDir(),
	) + script(names...)
}

// read takes in the output of scripts/look.sh.
func (m *machine) read(output string) error {
	m.runtimes = map[string]string{}
	for line := range strings.Lines(output) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		if err := m.readLine(key, value); err != nil {
			return fmt.Errorf("%s: %w", m.host, err)
		}
	}
	if m.record != nil {
		m.record.instance = m.instance
	}
	m.oldBot = readOldBot(output)
	return nil
}

// readLine takes in one fact. It ignores other lines, such as those that a login's scripts print.
func (m *machine) readLine(key, value string) error {
	texts := map[string]*string{
		"system": &m.system, "processor": &m.processor, "installer": &m.installer, "token": &m.token,
		"records": &m.recordsSum,
	}
	lists := map[string]*[]string{
		"lacks": &m.lacks, "no-venv": &m.withoutVenv, "address": &m.addrs, "build": &m.builds,
	}
	flags := map[string]*bool{"systemd": &m.systemd, "active": &m.active, "enabled": &m.enabled, "managed": &m.managed}
	switch {
	case texts[key] != nil:
		*texts[key] = value
	case lists[key] != nil:
		*lists[key] = append(*lists[key], value)
	case flags[key] != nil:
		*flags[key] = true
	case key == "version":
		_, m.version, _ = strings.Cut(value, " ")
	case key == "runtime":
		name, version, _ := strings.Cut(value, " ")
		m.runtimes[name] = version
	case key == "free":
		if kib, err := strconv.ParseInt(value, 10, 64); err == nil {
			free := kib<<10 + 1 // a full disk isn't an unknown one
			m.freeBytes = min(free, cmp.Or(m.freeBytes, free))
		}
	case key == "trial":
		m.trial = &record{Go: &goRecord{}}
		_ = json.Unmarshal([]byte(value), m.trial) // a damaged one, too, only needs a restart
	case key == "identity" && json.Unmarshal([]byte(value), &m.identity) != nil:
		return fmt.Errorf("%s/node.json is damaged; move that folder aside, and the node is replaced",
			m.instance.DataDir())
	case key == "record" && json.Unmarshal([]byte(value), &m.record) != nil:
		return fmt.Errorf("%s/%s is damaged; copy it from another host, and correct its id and addr",
			m.instance.SettingsDir(), recordFile)
	}
	return nil
}

// arch returns Go's name for the machine's processor, or "" if botnode has no release for it.
func (m *machine) arch() string {
	return map[string]string{"x86_64": "amd64", "amd64": "amd64", "aarch64": "arm64", "arm64": "arm64"}[m.processor]
}

// name chooses the id and the address of the machine's node. given is the value of --addr, or "".
func (m *machine) name(given string) {
	m.id = cmp.Or(m.identity.Node, nodeName(m.host))
	candidates := slices.Concat([]string{m.loginAddr}, m.addrs)
	switch {
	case m.hasLostAddr():
		candidates = addrsLike(m.record.Listen, candidates)
	case m.record != nil && m.cluster() != "":
		candidates = []string{m.record.Addr}
	}
	m.addr = given
	for _, text := range candidates {
		// A login through a tunnel arrives at loopback, which is of no use to the other hosts.
		if addr, err := netip.ParseAddr(text); m.addr == "" && err == nil && addr.IsGlobalUnicast() {
			m.addr = addr.Unmap().String()
		}
	}
}

// maxName is below the length that membership.ValidID allows.
const maxName = 64

// nodeName returns the id of a new node on a host. The id is the host's name as the user types it, so that it is the
// same for a machine that takes the place of a lost one.
func nodeName(h ssh.Host) string {
	name := strings.ReplaceAll(h.Name, ":", "-")
	name = name[:min(len(name), maxName)]
	if h.Port != 0 {
		name += "-" + strconv.Itoa(h.Port)
	}
	return name
}
