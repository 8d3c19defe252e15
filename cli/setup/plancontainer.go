package setup

import (
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/base/shellword"
)

// This file plans the move of a bot that has run in Docker.

// planProject tells what Docker has of the chosen copy.
func (p *planner) planProject() {
	d := &p.bot.docker
	p.notes = append(p.notes, d.notes...)
	p.warnings = append(p.warnings, d.warnings...)
	p.problems = append(p.problems, d.problems...)
	if d.app != nil {
		p.checkOnlyInDocker()
	}
}

// checkOnlyInDocker refuses a folder whose bot has also run outside of its container. The container may be left from a
// trial, and its volumes would then take the place of the real data.
func (p *planner) checkOnlyInDocker() {
	id := nodeName(p.request.From.Host)
	bots, _ := p.oldAtFrom.without(id, p.notBots())
	var ways []string
	var isOutside bool
	consider := func(folder, name string, inContainer bool) {
		_, isInFolder := below(folder, p.bot.docker.folder)
		if name == "" || !isInFolder || inContainer && name != p.bot.docker.bot {
			return
		}
		isOutside = isOutside || !inContainer
		ways = append(ways, "--not-bot "+shellword.Quote(entryName(id, folder, name)))
	}
	for _, r := range bots.rivals {
		consider(r.folder, r.name, r.inContainer)
	}
	for _, s := range bots.starters {
		consider(s.folder, s.name, s.list == containers)
	}
	if isOutside {
		slices.Sort(ways)
		p.refuse("add all of these but that of today's bot, and keep any older bot off yourself: "+
			strings.Join(slices.Compact(ways), " "),
			"the bot may have run both in the container %s and outside of Docker, with other data", p.bot.docker.bot)
	}
}

// noteContainers names a machine's containers of the bot from which nothing is taken, and those that are only stopped.
func (p *planner) noteContainers(where string, old *oldBot, isNew func(key string) bool) {
	for _, s := range old.starters {
		if s.list != containers || s.name == "" || !isNew("container "+s.name) {
			continue
		}
		if p.bringsData() && !p.lacksChoice && s.name != p.bot.docker.bot {
			p.note("the volumes and variables of the container %s on %s stay behind; "+
				"--from takes them if it names the folder of its compose file, or one that it mounts", s.name, where)
		}
		if !s.startsBot() {
			p.note("`docker compose up` on %s would start the old bot; once the cluster runs the bot, "+
				"take %s out of its compose file, and run `docker rm %s` there", where, s.name, s.name)
		}
	}
}
