package setup

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/base/shellword"
	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/operator/errs"
)

// This file plans what happens once the cluster has its members.

const cureNoToken = "put DISCORD_TOKEN=... into the file .env, or set that variable for this command"

func (p *planner) planBot() {
	if p.worksInAdvance() && !p.hasNoShards() {
		p.add(step{action: stayOffline}, "keep the cluster from connecting to Discord for now: shards=%s", noShards)
	}
	p.planToken()
	restores := p.request.Restore && p.isEmpty()
	if restores {
		p.planRestore()
		p.planHome()
	} else if p.request.Restore {
		p.note("nothing is restored, since the cluster has its data; `botnode backup restore FILE` replaces that")
	}
	// The project learns of a new cluster only after the restore. Until then a run without --restore is refused.
	if !p.isRemembered() {
		p.add(step{action: remember}, "write %s, and keep the tokens and the backup key in %s",
			project.FileName, p.known.Dir)
	}
	if p.startsBot() && !restores {
		p.planFirstDeploy()
	} else {
		p.planLaterFiles()
	}
	p.checkCommand()
	if p.deploysCommand() && p.hasOtherToken {
		p.refuse("for a second bot, delete "+project.FileName+" in this folder. If the token is that of a bot for "+
			"tests, write the command into that file, and run `botnode deploy`",
			"this folder has another bot's token, and its code would replace that of the project's bot")
	} else if p.deploysCommand() {
		p.add(step{action: deployCommand}, "deploy this folder, with the command `%s`",
			shellword.Join(p.request.Command))
	}
	if p.worksInAdvance() {
		p.note("leave the old bot running during these steps. After its stop, setup copies the data and starts the bot")
		return
	}
	if p.startsPreparedBot() {
		p.add(step{action: startBot}, "connect to Discord, and start the bot")
	}
	p.add(step{action: saveBackup}, "save a backup in %s", p.known.BackupDir())
	p.add(step{action: verify}, "wait until the bot runs, and each node could take it over")
}

// startsBot reports whether the bot begins to run in the cluster with this plan.
func (p *planner) startsBot() bool { return !p.hasServed() }

// planToken never replaces a token that works, because the one in the folder may be older.
func (p *planner) planToken() {
	stored := p.cluster != nil && p.cluster.hasBotToken
	isRefused := func(b api.Bot) bool { return b.Fatal != "" }
	hasThisOne := stored && p.isTokenKnown && p.known.Cluster == p.cluster.status.ClusterID
	needsNoOther := hasThisOne || stored && p.hasServed()
	works := needsNoOther && !slices.ContainsFunc(p.cluster.status.Bots, isRefused)
	if p.hasToken && !works {
		p.add(step{action: storeToken}, "store the bot's Discord token in the cluster, encrypted")
	}
	if !p.hasToken && !stored {
		p.refuse(p.cureOfNoToken(), "the bot's Discord token is neither in this folder nor in the environment")
	}
}

// isRemembered reports whether the project's files and tokens are up to date.
func (p *planner) isRemembered() bool {
	hasTokens := p.cluster != nil && p.cluster.knowsProject && p.known.Cluster == p.cluster.status.ClusterID
	hasFile := slices.Equal(p.fileHosts, p.request.Hosts) && slices.Equal(p.fileCommand, p.request.Command)
	hasHosts := slices.Equal(p.known.Hosts, p.wantedNodes())
	lacksFrom := p.request.from() != "" && p.known.From != p.request.from()
	hasSettings := maps.Equal(p.known.NodeSettings, p.settings()) && slices.Equal(p.known.NotBots, p.notBots())
	return hasTokens && hasFile && hasHosts && !lacksFrom && hasSettings
}

func (p *planner) planFirstDeploy() {
	b := p.bot
	if b.err != nil {
		p.refuse(cmp.Or(errs.Hint(b.err), "run this command in the bot's folder"), "%v", b.err)
		return
	}
	p.planProject()
	if p.worksInAdvance() && p.isInstalledInAdvance() {
		p.accountForFiles() // the data may have outgrown a limit since
		return
	}
	if p.checkChoice() {
		p.accountForFiles()
		p.planData()
		p.planFormer()
		p.planHome()
	}
	if note := b.envFileNote(); note != "" {
		p.note("%s", note)
	}
	p.notes = append(p.notes, b.notes...)
	building := ""
	if b.build != nil && *b.build != "" {
		building = fmt.Sprintf(", and build it with `%s`", *b.build)
	}
	switch {
	case p.isInstalledInAdvance():
	case p.worksInAdvance(), p.startsPreparedBot():
		p.add(step{action: deployStopped}, "deploy this folder%s, without starting the bot", building)
	default:
		p.add(step{action: deployCode}, "deploy this folder%s", building)
	}
}

func (p *planner) planData() {
	b := p.bot
	var parts []string
	if len(b.data) > 0 {
		parts = append(parts, "replicate "+strings.Join(b.data[:min(len(b.data), maxPaths)], ", "))
		if p.worksInAdvance() {
			parts[0] += " after the old bot's stop"
		}
	}
	if len(b.secretFiles) > 0 {
		parts = append(parts, "send "+strings.Join(b.secretFiles, ", ")+" as secrets")
	}
	if p.cluster != nil && p.choosesAnew() && !p.isInstalledInAdvance() {
		parts = append(parts, "drop all files that the cluster has got before, and what it has got from pm2 or Docker")
	}
	if len(parts) > 0 {
		p.add(step{action: bringData}, "from %s: %s", b.source, strings.Join(parts, "; "))
	}
}
