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
		p.checkFromWasTaken()
		if p.request.Files != nil {
			p.note("--files is only for the bot's first start; `botnode files add` has the cluster replicate more")
		}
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
	var parts []string
	if len(b.data) > 0 {
		parts = append(parts, "replicate "+strings.Join(b.data, ", "))
	}
	if len(b.secretFiles) > 0 {
		parts = append(parts, "send "+strings.Join(b.secretFiles, ", ")+" as secrets")
	}
	if p.cluster != nil && p.choosesAnew() {
		parts = append(parts, "drop all files that the cluster has got before, and what it has got from pm2")
	}
	if p.checkChoice() {
		if len(parts) > 0 {
			p.add(step{action: bringData}, "from %s: %s", b.source, strings.Join(parts, "; "))
		}
		p.planFormer()
		p.planHome()
	}
	if p.request.Files == nil && len(b.data) == 0 {
		p.note("no file looks like the bot's data; if it has any, name each path with --files PATH")
	} else if p.request.Files == nil {
		p.note("the paths to replicate are a guess; --files PATH names others")
	}
	if note := b.envFileNote(); note != "" {
		p.note("%s", note)
	}
	p.notes = append(p.notes, b.notes...)
	building := ""
	if b.build != nil && *b.build != "" {
		building = fmt.Sprintf(", and build it with `%s`", *b.build)
	}
	p.add(step{action: deployCode}, "deploy this folder%s", building)
}
