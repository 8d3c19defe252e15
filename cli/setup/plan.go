package setup

import (
	"fmt"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/hosts/ssh"
)

// action is a kind of step.
type action string

// The actions, in the order in which a plan has them.
const (
	getBinary     action = "binary"    // reads or builds botnode for one processor
	startNode     action = "start"     // starts a member that is down
	introduce     action = "introduce" // tells a member the new address of another one
	install       action = "install"   // installs a node that isn't a member yet
	create        action = "create"    // creates the cluster
	dropNode      action = "drop"      // removes a member that is gone
	join          action = "join"      // makes a node a voter
	leave         action = "leave"     // has a running member leave
	retire        action = "retire"    // turns off the node of a host that has left
	restart       action = "restart"   // restarts a member with other files, while all others are up
	awaitNodes    action = "await"     // waits for members that were restarted together
	markUpToDate  action = "uptodate"  // lets an outdated node run handlers again
	stayOffline   action = "offline"   // keeps the cluster from Discord while the old bot runs
	storeToken    action = "token"     // stores the bot's token
	restore       action = "restore"   // restores a backup
	remember      action = "remember"  // makes the project's tokens, and writes its files
	bringData     action = "data"      // brings in the bot's data and secrets
	carryOver     action = "pm2"       // sets the variables and the keys that the bot had from pm2
	setHome       action = "home"      // has the bot prefer a node; it comes earlier if the former home leaves
	deployCode    action = "deploy"    // deploys for the first time
	deployStopped action = "advance"   // deploys for the first time, and keeps the bot stopped
	startBot      action = "resume"    // connects to Discord, and ends that stop
	fetchFiles    action = "fetch"     // brings in files that the move has left behind
	deployCommand action = "command"   // deploys again, to change the bot's command
	saveBackup    action = "backup"    // saves a backup on this computer
	verify        action = "verify"    // waits for the bot and its spare nodes
)

// step is one step of a plan.
type step struct {
	action action
	text   string
	on     *machine // the host that the step is about, or nil
	via    *machine // the member at which the step talks to the cluster, or nil
	node   string   // the id of the node that is dropped
	// record is what an install, a start or a restart puts on the host.
	record *record
	// binary is installed with the record. It is nil if the host keeps its binary.
	binary *binarySource
	// files is the host whose files a restore takes, or nil for those of the backup.
	files *hostRemains
}

// problem is something that keeps a plan from being carried out.
type problem struct{ what, cure string }

// warning is something that may break the bot, and that only the user can judge.
type warning struct {
	what    string
	choices []string
}

// plan is what a run does. It is carried out only if it has no obstacles.
type plan struct {
	seen     []string // the copies of the bot's data
	steps    []step
	notes    []string
	warnings []warning
	problems []problem
	// afterwards says how many of the last problems are to be mended only after the steps: the old bot may run so long.
	afterwards int
	// taken and left describe the paths that a move takes along, and leaves behind.
	taken, left []string
	// partial says that the steps only start nodes, and that the rest can be planned when those answer.
	partial bool
	// lacksChoice says that one of the problems is the question which copy of the data goes live.
	lacksChoice bool
}

// obstacles returns the number of the problems that keep the steps from being taken.
func (p *plan) obstacles() int { return len(p.problems) - p.afterwards }

// changesCluster reports whether the plan does anything that the user has to agree to.
func (p *plan) changesCluster() bool {
	return slices.ContainsFunc(p.steps, func(s step) bool { return s.action != saveBackup && s.action != verify })
}

// planner builds a plan.
type planner struct {
	*facts
	plan
	// via is a wanted host that is a member by the time of the next step, or else any running member.
	via *machine
}

// makePlan decides what to do. It is pure.
func makePlan(f *facts) *plan {
	p := &planner{facts: f}
	if p.request.Uninstall {
		p.planUninstall()
		return &p.plan
	}
	if p.known.Export != "" {
		p.note("an interrupted --uninstall has saved the bot in %s; `botnode setup --uninstall` finishes it",
			p.known.Export)
	}
	p.checkHosts()
	p.checkDiscord()
	if !p.knowsEnough() || !p.isSameKindOfBot() {
		return &p.plan
	}
	p.checkUnstartedBinaries()
	if p.cluster == nil && len(p.members()) > 0 {
		p.planStart()
		p.checkOldBots()
		return &p.plan
	}
	p.checkFirstCluster()
	p.planNodes()
	if p.request.inGo {
		p.planGoBot()
		return &p.plan
	}
	p.planBot()
	p.warnOfLocalAddresses()
	p.checkRemains()
	p.checkOldBots()
	p.steps = slices.Concat(p.binarySteps(), p.steps)
	return &p.plan
}

func (p *planner) add(s step, format string, args ...any) {
	s.text = fmt.Sprintf(format, args...)
	s.via = p.via
	p.steps = append(p.steps, s)
}

func (p *planner) note(format string, args ...any) {
	p.notes = append(p.notes, fmt.Sprintf(format, args...))
}

func (p *planner) refuse(cure, format string, args ...any) {
	p.problems = append(p.problems, problem{what: fmt.Sprintf(format, args...), cure: cure})
}

// knowsEnough reports whether all wanted hosts have answered, and have at most one cluster, which is this bot's.
// Otherwise any plan would be a guess.
func (p *planner) knowsEnough() bool {
	before := len(p.problems)
	p.checkAddrs()
	members := p.members()
	for _, m := range members {
		switch {
		case m.record == nil:
			p.refuse("go on with that cluster by hand (docs/cluster.md), or save a backup of it, "+
				"stop it, move its data aside, and use --restore",
				"%s has a node that `botnode setup` didn't install, in %s", m.host, m.instance.DataDir())
		case p.isOfAnotherBot(m):
			p.refuse("run this command again", "another bot has just taken %s on %s", m.instance.Name(), m.host)
		case m.cluster() != members[0].cluster():
			p.refuseTwoClusters(members[0], m)
		}
	}
	if len(members) > 0 && !p.hasToken && p.known.Cluster != members[0].cluster() {
		p.refuse(cureNoToken, "%s runs a bot, and nothing shows that it is this one", members[0].host)
	}
	answered := !slices.ContainsFunc(p.wanted(), func(m *machine) bool { return m.err != nil })
	return answered && len(p.problems) == before
}

func (p *planner) refuseTwoClusters(a, b *machine) {
	both := []*machine{a, b}
	p.refuse("on the host whose data you don't want, run "+perHost(both, (*machine).stopCommand)+
		", and move "+perHost(both, (*machine).dataDir)+" aside",
		"%s and %s are in different clusters", a.host, b.host)
}

// planStart handles members that have no leader.
func (p *planner) planStart() {
	for _, m := range p.members() {
		if p.movesFirst(m) {
			p.planMove(m)
			p.partial = true
			continue
		}
		hasOtherBuild := m.trial != nil || m.record.Version != p.goBuild.Name
		getsOtherBuild := p.request.inGo && m.wanted && hasOtherBuild
		if !m.active || getsOtherBuild {
			record := p.recordOf(m)
			if !m.wanted {
				record = m.record
			}
			text := "start the node on " + m.host.String()
			if getsOtherBuild {
				text += " with " + record.versionText()
			}
			p.add(step{action: startNode, on: m, record: record}, "%s", text)
			p.partial = true
		}
	}
	p.planIntroductions()
	if p.partial && p.request.Restore {
		p.refuse("leave out --restore to start that cluster again. To give up its data, move "+
			perHost(p.members(), (*machine).dataDir)+" aside there",
			"%s still has the data of a cluster that is stopped", p.steps[0].on.host)
	}
	if p.partial {
		p.note("the rest of the plan follows when the cluster has a leader")
		return
	}
	left := p.members()[0]
	in := left.instance
	p.refuse(fmt.Sprintf("bring a majority of the nodes back. If they are lost for good, run %s and "+
		"`sudo -u %s %s recover --data-dir %s` on %s, and then this command again (docs/recovery.md)",
		left.stopCommand(), in.Name(), left.record.binary(), in.DataDir(), left.host),
		"the cluster doesn't work: %v", p.clusterErr)
}

func (m *machine) stopCommand() string { return "`systemctl stop " + m.instance.Name() + "`" }

func (m *machine) dataDir() string { return m.instance.DataDir() }

// hadCluster reports whether the bot has had another cluster than the one that the hosts have now, if any.
func (p *planner) hadCluster() bool {
	// An interrupted run may have made the hosts' cluster. If the project is older than that, the run was a restore.
	isKnown := p.cluster != nil && p.known.Cluster == p.cluster.status.ClusterID
	return !isKnown && (p.known.Cluster != "" || len(p.fileHosts) > 0)
}

// checkFirstCluster keeps the bot from getting a second cluster, and from beginning anew without its data.
func (p *planner) checkFirstCluster() {
	if !p.isEmpty() || !p.hadCluster() {
		return
	}
	if !p.request.Restore {
		former := ssh.Texts(p.known.Machines())
		if len(former) == 0 {
			former = ssh.Texts(p.fileHosts)
		}
		p.refuse(fmt.Sprintf("if it still runs, name its hosts too. If it is lost, add --restore. "+
			"To begin anew without its data, stop it, and delete %s and %s", project.FileName, p.known.Dir),
			"this bot already had a cluster, on %s, and none of these hosts has its state", strings.Join(former, ", "))
		return
	}
	for _, h := range p.fileHosts {
		if !slices.ContainsFunc(p.machines, func(m *machine) bool { return nodeName(m.host) == nodeName(h) }) {
			p.refuse("add --remove "+h.String()+", with which setup looks there first",
				"%s lists %s, where the bot may still run", project.FileName, h)
		}
	}
	for _, m := range p.machines {
		if !m.wanted && m.err != nil {
			p.note("%s can't be reached. Make sure that it stays off, or two clusters will answer each command", m.host)
		}
	}
}
