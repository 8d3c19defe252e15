package setup

import (
	"maps"
	"slices"

	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/hosts/ssh"
)

// facts are all that a plan is made from.
type facts struct {
	request Options
	own     build // this program
	// binaries says where this program's version can be had for Linux, by Go's name of the processor.
	binaries map[string]binarySource

	// goBuild is the build that the hosts of a bot in Go are to run.
	goBuild goBuild
	// unsentVariables are those of the folder's .env, if such a bot gets the ones that this computer has kept instead.
	unsentVariables map[string]string

	bot      *botFolder
	botID    string // see botOf
	hasToken bool
	// isTokenKnown says that the run's token is the one that the project has kept.
	isTokenKnown bool
	// hasOtherToken says that the folder's token is of another bot than the project's, and that the user hasn't
	// said that this is a bot for tests.
	hasOtherToken bool
	// oldHere and oldAtFrom are what this computer and the host of --from have of the bot.
	oldHere, oldAtFrom oldBot
	// copies are explained at findCopies. There are none unless the run is to bring the bot's data.
	copies []*dataCopy

	known       project.Secrets
	fileHosts   []ssh.Host // of the project file; none if there is no such file
	fileCommand []string
	// namesCommand says that request.Command is from the command line, and not from the project file.
	namesCommand bool

	// hasExport says that the folder known.Export is there.
	hasExport bool

	machines []*machine
	// cluster is nil if no member has answered that has a leader. clusterErr says why, if any member is running.
	cluster    *cluster
	clusterErr error
	// hasOutdatedAddrs says that there is no leader, and that a running member lacks the address of another one.
	hasOutdatedAddrs bool
	// releaseID is that of the current release, and paths are the replicated ones. See lookAtMove.
	releaseID uint64
	paths     []string

	// backup is the backup that --restore has found, and backupErr says why there is none.
	backup    *backup
	backupErr error
	remains   remains
}

func (f *facts) machinesThat(are func(*machine) bool) []*machine {
	return slices.DeleteFunc(slices.Clone(f.machines), func(m *machine) bool { return !are(m) })
}

// wanted returns the hosts that the cluster is to have.
func (f *facts) wanted() []*machine { return f.machinesThat(func(m *machine) bool { return m.wanted }) }

// members returns the machines that have a cluster's data, wanted or not.
func (f *facts) members() []*machine {
	return f.machinesThat(func(m *machine) bool { return m.cluster() != "" })
}

// dropAliases forgets the former hosts that are only another name of a wanted host.
func (f *facts) dropAliases() {
	wanted := f.wanted()
	f.machines = slices.DeleteFunc(f.machines, func(m *machine) bool {
		isSameNode := func(other *machine) bool { return other.token == m.token }
		return !m.wanted && m.record != nil && slices.ContainsFunc(wanted, isSameNode)
	})
}

// isOfAnotherBot reports whether setup has installed a machine's node for another bot.
func (f *facts) isOfAnotherBot(m *machine) bool {
	return m.record != nil && m.record.Bot != "" && f.botID != "" && m.record.Bot != f.botID
}

// isEmpty reports whether the hosts have no cluster, or one to which nothing has been deployed.
func (f *facts) isEmpty() bool {
	if f.cluster != nil {
		return !f.cluster.hasReleases
	}
	return len(f.members()) == 0
}

// hasServed reports whether the bot has run in the hosts' cluster.
func (f *facts) hasServed() bool { return f.cluster != nil && f.cluster.served }

// bringsData reports whether the bot's data is to come from a folder.
func (f *facts) bringsData() bool {
	lacksLeader := f.cluster == nil && len(f.members()) > 0
	restores := f.request.Restore && f.isEmpty()
	return !lacksLeader && !restores && !f.hasServed() && f.bot.err == nil && !f.request.inGo
}

// choosesAnew reports whether --from names a copy of the bot's data that the cluster hasn't got yet.
func (f *facts) choosesAnew() bool {
	from := f.request.from()
	return from != "" && (from != f.known.From || f.known.FromPending)
}

// notBots returns the entries that the owner has said aren't the bot. An empty --not-bot drops the earlier ones.
func (f *facts) notBots() []string {
	all := slices.Concat(f.known.NotBots, f.request.NotBots)
	for slices.Contains(all, "") {
		all = all[1:]
	}
	return slices.Compact(slices.Sorted(slices.Values(all)))
}

// firstRecord returns what setup has installed on the first member, or nil. For a bot in Go, only the members with the
// last accepted deploy count.
func (f *facts) firstRecord() (first *record) {
	for _, m := range f.members() {
		if m.record != nil && (first == nil || m.record.serial() > first.serial()) {
			first = m.record
		}
	}
	return first
}

// settings returns the variables that all nodes are to have. The members know them best, since somebody else may have
// changed them. The project's copy is for the day on which no member is left.
func (f *facts) settings() map[string]string {
	settings := map[string]string{}
	if len(f.members()) == 0 { // only for a new cluster, since a change would restart the nodes
		settings[dailyVariable] = "true"
	}
	if first := f.firstRecord(); first != nil {
		maps.Copy(settings, first.Settings)
	} else {
		maps.Copy(settings, f.known.NodeSettings)
	}
	maps.Copy(settings, f.request.Settings)
	maps.DeleteFunc(settings, func(_, value string) bool { return value == "" })
	return settings
}
