package setup

import (
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/base/shellword"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// This file plans the move of a bot that has run in Docker.

// planProject tells what Docker has of the chosen copy.
func (p *planner) planProject() {
	d := &p.bot.docker
	p.notes = append(p.notes, d.notes...)
	for _, step := range d.afterStop {
		p.note("as --accept has said, after the old bot's stop: %s", step)
	}
	p.problems = append(p.problems, d.problems...)
	if d.app != nil {
		p.checkOnlyInDocker()
		p.checkMountsAreTaken()
	}
}

// checkMountsAreTaken refuses a mount whose files the usual rules leave behind, as in a folder called cache. The owner
// has mounted it to keep them.
func (p *planner) checkMountsAreTaken() {
	b := p.bot
	if b.named != nil {
		return
	}
	const noData = filekind.Code | filekind.Log | filekind.Tooling | filekind.Placeholder | filekind.BuildFolder
	for _, m := range b.docker.placed {
		mayBeData := func(f fileInfo) bool {
			isLeft := fileset.Covers(b.leave, f.name) || fileset.Covers(b.docker.ofOthers, f.name)
			return fileset.Within(f.name, m.at) && !isLeft && !f.isFolder && !f.isUnfit && !filekind.Is(f.name, noData)
		}
		if len(b.filesIn(m.at)) > 0 || !slices.ContainsFunc(b.filesLeftBehind(), mayBeData) {
			continue
		}
		var flags []string
		for _, name := range fileset.Roots(b.data, []string{m.at}) {
			flags = append(flags, "--files "+pathWord(name))
		}
		p.refuse("to take it along, add "+strings.Join(flags, " ")+"; or, if the bot doesn't need it, add --leave "+
			pathWord(m.at), "%s mounts %s, whose files don't look like data, and would stay behind", b.docker.bot, m)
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

// checkContainers names a machine's containers of the bot from which nothing is taken, and those that are only stopped.
func (p *planner) checkContainers(where, id string, old *oldBot, isNew func(key string) bool) {
	bots, _ := old.without(id, p.notBots())
	for _, s := range bots.starters {
		if s.list != containers || s.name == "" || !isNew("container "+s.name) {
			continue
		}
		if p.bringsData() && !p.lacksChoice && s.name != p.bot.docker.bot {
			p.leaveContainer(where, id, s)
		}
		if !s.startsBot() {
			p.note("`docker compose up` on %s would start the old bot; once the cluster runs the bot, "+
				"take %s out of its compose file, and run `docker rm %s` there", where, s.name, s.name)
		}
	}
}

// leaveContainer handles a container of the bot from which nothing is taken. The owner has decided that only if he has
// chosen this computer's folder, or another container.
func (p *planner) leaveContainer(where, id string, s starter) {
	const what = "the volumes and variables of the container %s on %s stay behind"
	isChosen := p.request.FromHere || p.bot.docker.app != nil || slices.Contains(p.request.Accept, s.name)
	isInFrom := p.request.From != nil && s.folder == p.bot.docker.folder // planProject says why none is taken
	if isChosen || isInFrom || id == here {
		p.note(what, s.name, where)
		return
	}
	cure := "to take them, add --from " + shellword.Quote(where+":"+s.folder) + "; to go without them"
	if s.folder == "/" {
		cure = "it mounts no folder, so get its files with `docker cp`, " +
			"and set its variables with `botnode env set`. To go on"
	}
	p.refuse(cure+", add --accept "+s.name, what, s.name, where)
}
