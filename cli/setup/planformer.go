package setup

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/botnode/botnode/cli/setup/pm2"
	"github.com/botnode/botnode/internal/base/shellword"
	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/worker/link"
)

// This file plans what the bot takes over from pm2 before its first start. It shows no value of a variable.

const cureNoCommand = "put the command that starts the bot after --"

// checkCommand refuses a run that was to get its command from pm2, and hasn't.
func (p *planner) checkCommand() {
	f := &p.bot.former
	switch {
	case len(p.request.Command) > 0 || p.lacksChoice: // the chosen copy may have one
	case f.app != nil:
		p.refuse(cureNoCommand, "the command of %s in %s can't be carried over: %v",
			f.app.Name, f.origin, f.app.NoCommand)
	default:
		p.refuse(cmp.Or(errs.Hint(f.err), "mend that, or "+cureNoCommand), "%s can't be used: %v", f.origin, f.err)
	}
}

// cureOfNoToken names the folders in which pm2 has a token. Only the owner knows which of them is this bot's.
func (p *planner) cureOfNoToken() string {
	var ways []string
	for _, folder := range slices.Compact(slices.Sorted(slices.Values(p.bot.former.tokenFolders))) {
		ways = append(ways, "--from "+shellword.Quote(folder))
	}
	if len(ways) == 0 {
		return cureNoToken
	}
	return "pm2 has saved a token; if it is this bot's, add " + strings.Join(ways, " or ") +
		". Otherwise " + cureNoToken
}

func (p *planner) planFormer() {
	f := &p.bot.former
	if !f.isSaved && p.request.PM2App != noApp {
		p.noteUnsaved()
	}
	switch {
	case len(p.request.Command) == 0 && f.app == nil: // checkCommand says why
	case errors.Is(f.err, errWhichApp):
		p.refuse(errs.Hint(f.err), "%s can't be used: %v", f.origin, f.err)
	case f.err != nil:
		p.note("nothing is taken from %s, since %v; the bot starts without its variables, unless you mend that first",
			f.origin, f.err)
	case f.app != nil:
		p.planApp(f)
	}
}

// noteUnsaved tells of a bot that only pm2's daemon knows.
func (p *planner) noteUnsaved() {
	if p.request.From == nil {
		return
	}
	bots, _ := p.oldAtFrom.without(nodeName(p.request.From.Host), p.notBots())
	isLoaded := func(s starter) bool { return s.name != "" && s.list == pm2Daemon }
	if i := slices.IndexFunc(bots.starters, isLoaded); i >= 0 {
		p.note("pm2 on %s has %s, but no saved list of root, the login or the folder's owner has it; "+
			"after `pm2 save` there, setup takes its variables", p.request.From.Host, bots.starters[i].name)
	}
}

func (p *planner) planApp(f *former) {
	app := f.app
	var parts []string
	if len(app.Env) > 0 {
		parts = append(parts, "the variables "+strings.Join(slices.Sorted(maps.Keys(app.Env)), ", "))
	}
	maxMemory, restartAt, faults := f.limits()
	if maxMemory != 0 {
		parts = append(parts, link.KeyMaxMemory+"="+link.MaxMemoryText(maxMemory))
	}
	if restartAt != "" {
		parts = append(parts, link.KeyRestartAt+"='"+restartAt+"'")
	}
	if len(parts) > 0 {
		p.add(step{action: carryOver}, "from %s in %s: set %s", app.Name, f.origin, strings.Join(parts, "; "))
	}
	if f.isSaved && p.bot.docker.app == nil {
		p.note("%s has what ran there, so no ecosystem file is read", f.origin)
	} else if !f.isSaved && p.request.From != nil {
		p.note("pm2 has saved no entry for %s, so this folder's %s counts; check that it has no values for tests",
			p.request.From, f.file)
	}
	if slices.Equal(app.Command, p.request.Command) && !p.namesCommand {
		p.note("the command `%s` is that of %s in %s; one after -- takes its place",
			shellword.Join(app.Command), app.Name, f.origin)
	} else if app.Command != nil && !slices.Equal(app.Command, p.request.Command) {
		p.note("%s has the command `%s`, but the one after -- or in %s counts",
			f.origin, shellword.Join(app.Command), project.FileName)
	}
	for _, remark := range slices.Concat(faults, app.Remarks) {
		p.note("%s: %s", app.Name, remark)
	}
	if maxMemory != 0 {
		p.note("pm2 counted the memory of the first process alone, which may have been npm's; " +
			link.KeyMaxMemory + " is for those that connect to Discord and their parents, but not for helpers")
	}
	isNoVariable := func(name string) bool {
		_, isSet := app.Env[name]
		return !isSet
	}
	if both := slices.DeleteFunc(p.bot.envFile.Names(), isNoVariable); len(both) > 0 {
		p.note(".env has %s too. As before, a variable overrides .env, until `botnode env unset NAME`",
			strings.Join(both, ", "))
	}
	if len(f.inClear) > 0 && p.bot.packed != nil && p.bot.packed.Set.Get(f.file) != nil {
		p.note("%s is deployed as code, and has %s in clear; the bot doesn't need it any more, so take any secret out "+
			"of it, or keep it out of git", f.file, strings.Join(f.inClear, ", "))
	}
}

// limits returns the values of the keys that restart the bot, and says why one of pm2's can't be taken.
func (f *former) limits() (maxMemory int64, restartAt string, faults []string) {
	var err error
	if f.app.MaxMemory != "" {
		if maxMemory, err = link.ParseMaxMemory(f.app.MaxMemory); err != nil {
			faults = append(faults, "not carried over: max_memory_restart; "+err.Error())
		}
	}
	if f.app.Schedule != "" {
		if restartAt, err = link.ParseRestartAt("CRON_TZ=" + cmp.Or(f.zone, "UTC") + " " + f.app.Schedule); err != nil {
			faults = append(faults, "not carried over: cron_restart; "+err.Error())
		}
	}
	return maxMemory, restartAt, faults
}

// writtenIn names those of an app's values that a text has, and that may be secrets.
func writtenIn(text string, app *pm2.App) (names []string) {
	if app.Token != "" && strings.Contains(text, app.Token) {
		names = []string{"the Discord token"}
	}
	for _, name := range slices.Sorted(maps.Keys(app.Env)) {
		value := app.Env[name]
		if pm2.MayBeSecret(name, value) && pm2.TokenIn(value) == "" && strings.Contains(text, value) {
			names = append(names, name)
		}
	}
	return names
}
