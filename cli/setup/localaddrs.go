package setup

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/input/envfile"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/filetar"
)

// This file warns of the bot's variables that point at its own machine. It shows no value, since many have a password.

// readLocalNames looks at a cluster's .env. It ignores errors, since a warning must not hold up a repair.
func readLocalNames(ctx context.Context, client *api.Client) []string {
	archive, err := client.Files().Get(ctx, dotEnv)
	if err != nil {
		return nil
	}
	defer func() { _ = archive.Close() }() // it was only read
	set, _ := filetar.Read(archive, fileset.Set{}, fileset.MaxBytes)
	env, _ := client.Env(ctx)
	variables := map[string]string{}
	for _, v := range env.Variables {
		if !v.SameInFile {
			variables[v.Name] = "" // the cluster tells nobody a variable's value
		}
	}
	return envfile.LocalNames(envfile.Parse(textOf(set, dotEnv)), variables)
}

// getsOtherHosts reports whether the run adds a host, or takes away the bot's home.
func (f *facts) getsOtherHosts() bool {
	return f.losesHome() || slices.ContainsFunc(f.wanted(), func(m *machine) bool { return m.cluster() == "" })
}

// namesLeftBehind returns the variables with a local address, if the run lets the bot run where it hasn't so far.
func (f *facts) namesLeftBehind() []string {
	switch {
	case f.backup != nil && f.isEmpty() && f.losesHome():
		return envfile.LocalNames(envfile.Parse(textOf(f.backup.files.Set, dotEnv)), nil)
	case f.hasServed() && f.getsOtherHosts():
		return f.cluster.localNames
	case !f.bringsData(), len(f.wanted()) == 1 && !f.leavesItsHost():
		return nil
	case f.bot.former.app != nil:
		return envfile.LocalNames(f.bot.envFile, f.bot.former.app.Env)
	}
	return envfile.LocalNames(f.bot.envFile, nil)
}

// leavesItsHost reports whether the machine that has run the bot so far isn't among the wanted ones.
func (f *facts) leavesItsHost() bool {
	comesFromOutside := f.bringsData() && f.request.From != nil && f.hostOfFrom() == nil
	return comesFromOutside || f.losesHome()
}

func (p *planner) warnOfLocalAddresses() {
	names := p.namesLeftBehind()
	if len(names) == 0 || p.lacksChoice { // the chosen copy may have other values
		return
	}
	choices := []string{
		"let all hosts reach it, and after this run give the bot that address with `botnode env set NAME`",
		"if it has no data to keep, as a cache or Lavalink, run one on each host",
	}
	p.warnings = append(p.warnings, warning{
		what: fmt.Sprintf("the bot has localhost or a unix socket in %s. "+
			"A database or another service there won't follow the bot to another host", strings.Join(names, ", ")),
		choices: append(choices, p.choicesOfOneHost()...),
	})
}

// choicesOfOneHost returns the ways to go on with a database that only one host can reach.
func (f *facts) choicesOfOneHost() []string {
	home := f.plannedHome()
	if home == nil {
		return []string{"make its host the bot's home: `botnode config set placement=prefer:NODE`; " +
			"what needs it fails while the bot is away from there"}
	}
	host := home.host.String()
	if f.leavesItsHost() {
		return []string{"first move it to " + host + "; what needs it fails while the bot is away from there"}
	}
	choices := []string{"keep it on " + host + "; what needs it fails while the bot is away from " + host}
	if len(f.members()) < 2 {
		choices = append(choices, "name only "+host+", so that the bot never runs elsewhere")
	}
	return choices
}
