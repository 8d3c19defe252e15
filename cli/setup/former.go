package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/cli/setup/pm2"
	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/input/configfile"
	"github.com/botnode/botnode/internal/operator/errs"
)

// This file finds out how pm2 has run the bot: from the saved list on the host whose data goes live, or else from this
// folder's ecosystem file.

const (
	// evaluateLimit is how long an ecosystem file may run.
	evaluateLimit = 10 * time.Second
	// noApp is the value of --pm2-app with which nothing is taken from pm2.
	noApp = "none"
)

// errWhichApp means that only the user can say which of pm2's apps is the bot.
var errWhichApp = errors.New("nothing says which one is the bot")

// former is how pm2 has run the bot. Its zero value says that nothing is known.
type former struct {
	// app is nil if there is none, or if err says why it can't be had.
	app *pm2.App
	err error
	// origin names for people where the app is from.
	origin string
	// isSaved says that the origin is a host's saved list, or a container.
	isSaved bool
	// file is the name of this folder's ecosystem file, or "".
	file string
	// waits says that the file is read only when a look has shown that the bot has never run in the cluster.
	waits bool
	// token is the app's Discord token, or "". tokenInText is the only one that is written in a file that wasn't run.
	token, tokenInText string
	// zone is the time zone of the app's schedule, or "" if no host has told it.
	zone string
	// inClear names the variables whose values are written in the file.
	inClear []string
	// tokenFolders are the folders of the hosts in which pm2 has any Discord token. They are for a run without one.
	tokenFolders []string
}

// pm2Reading is what a run remembers between its readings of the bot's folder.
type pm2Reading struct {
	// proposesCommand says that neither the command line nor the project file has a command.
	proposesCommand bool
	// isFirstStart says that a look has shown that the bot has never run in the cluster.
	isFirstStart bool
	// apps and err are the result of the ecosystem file, which is run only once.
	apps []*pm2.App
	err  error
}

// readFormer also gives the run its command, if it has none. ofContainer, unless nil, takes the place of pm2's app.
func (r *run) readFormer(ctx context.Context, ofContainer *pm2.App) (f former, err error) {
	if r.pm2.proposesCommand = r.pm2.proposesCommand || len(r.Command) == 0; r.pm2.proposesCommand {
		r.Command = nil
	}
	if ofContainer != nil {
		f = former{app: ofContainer, isSaved: true, token: ofContainer.Token}
		f.origin = "Docker on " + r.From.Host.String()
	} else if r.readsPM2() {
		if r.From != nil {
			if f, err = r.readSaved(ctx); err != nil {
				return f, err
			}
		}
		if !f.isSaved {
			r.readEcosystem(ctx, &f)
		} else if f.file = pm2.FindFile(r.Dir); f.file != "" && f.app != nil {
			f.inClear = writtenIn(configfile.Text(filepath.Join(r.Dir, f.file)), f.app)
		}
	}
	// The project file may have the command of an earlier choice. If the bot has served, the plan refuses a new one.
	isNewChoice := f.isSaved && !r.namesCommand && r.from() != r.secrets.From
	if !r.pm2.proposesCommand && !isNewChoice {
		return f, ctx.Err()
	}
	if f.origin == "" {
		return f, badRequest("for example: "+example+". If pm2 runs the bot on a server, --from HOST:FOLDER takes its "+
			"command from there", cureNoCommand)
	}
	if f.app != nil && f.app.Command != nil {
		r.Command = f.app.Command
	}
	return f, cmp.Or(ctx.Err(), checkText(r.Command, nil))
}

// readsPM2 reports whether the run takes anything from pm2. A command that runs pm2 reads the file itself.
func (r *run) readsPM2() bool {
	return r.PM2App != noApp && (r.pm2.proposesCommand || !pm2.IsCalledBy(r.Dir, r.Command))
}

// readSaved reads the bot's entry on the host of --from.
func (r *run) readSaved(ctx context.Context) (f former, err error) {
	args := []string{r.From.Dir, r.PM2App}
	for _, entry := range r.notBots() {
		if other, ok := strings.CutPrefix(entry, nodeName(r.From.Host)+":"); ok {
			args = append(args, other)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	var out boundedBuffer
	read := ssh.Script{Text: savedScript(`saved_bot "$@"`), Args: args, Stdout: &out}
	if err := r.From.run(ctx, read, "\n"); err != nil { // without a mark, only the folder says what is the bot
		return f, err
	}
	return formerOfSaved(out.text.String(), r.From.Host), nil
}

// savedScript returns a script that calls a function of scripts/saved.sh.
func savedScript(call string) string { return script("rivals", "starters", "saved") + call }

// valuesOf returns the rest of each line of a script's output that begins with a key.
func valuesOf(output, key string) (values []string) {
	for line := range strings.SplitSeq(output, "\n") {
		if value, ok := strings.CutPrefix(line, key+" "); ok {
			values = append(values, value)
		}
	}
	return values
}

// formerOfSaved reads the output of saved_bot.
func formerOfSaved(output string, host ssh.Host) (f former) {
	f.zone = cmp.Or(valuesOf(output, "zone")...)
	names := valuesOf(output, "app")
	if len(names) == 0 {
		return f
	}
	f.isSaved = true
	f.origin = "pm2's saved list on " + host.String()
	entry := cmp.Or(valuesOf(output, "entry")...)
	if entry == "" {
		f.err = whichOf(names)
		return f
	}
	if f.app, f.err = pm2.ReadSaved(entry, cmp.Or(valuesOf(output, "folder")...), len(names)); f.err == nil {
		f.app.Name = names[0] // the script hides a name that may have a secret
		f.token = f.app.Token
	}
	return f
}

func whichOf(names []string) error {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	err := fmt.Errorf("it has %s, and %w", strings.Join(names, ", "), errWhichApp)
	return errs.WithHint(err, "add --pm2-app NAME, or --pm2-app "+noApp+" to take nothing from pm2")
}

// readEcosystem reads this folder's ecosystem file, if it has one. The file is code, so a project's later runs leave it
// alone unless they need it. A first run needs it at once, since its token says which bot this is.
func (r *run) readEcosystem(ctx context.Context, f *former) {
	if f.file = pm2.FindFile(r.Dir); f.file == "" {
		if r.PM2App != "" {
			f.origin = "pm2"
			f.err = errs.WithHint(fmt.Errorf("no app is called %s, and %w", r.PM2App, errWhichApp),
				"name the bot's folder on its server with --from HOST:DIR, or leave out --pm2-app")
		}
		return
	}
	f.origin = f.file
	path := filepath.Join(r.Dir, f.file)
	isLater := len(r.file.Hosts) > 0 || r.Restore
	if f.waits = isLater && !r.pm2.isFirstStart && !r.pm2.proposesCommand; !f.waits {
		f.app, f.err = r.chooseApp(ctx, f.file)
	}
	if f.app == nil {
		f.tokenInText = onlyTokenIn(r.Dir, f.file)
		return
	}
	f.token = f.app.Token
	f.inClear = writtenIn(configfile.Text(path), f.app)
	if r.From != nil {
		f.app = withoutLoaded(f.app)
	}
}

// onlyTokenIn returns the Discord token that is written in a file, or "" unless there is exactly one.
func onlyTokenIn(dir, name string) string {
	if tokens := configfile.Tokens(filepath.Join(dir, name)); len(tokens) == 1 {
		return tokens[0]
	}
	return ""
}

// chooseApp returns the file's only app, or that of --pm2-app, or the only one with the run's command, or the only one
// with a Discord token.
func (r *run) chooseApp(ctx context.Context, file string) (*pm2.App, error) {
	if r.pm2.apps == nil && r.pm2.err == nil {
		reader := pm2.Reader{Dir: r.Dir, Name: file, Limit: evaluateLimit, BeforeRun: func() {
			r.printf("running %s with this computer's Node.js, for at most %s, since that file is code\n",
				file, evaluateLimit)
		}}
		r.pm2.apps, r.pm2.err = reader.Apps(ctx)
	}
	if r.pm2.err != nil {
		return nil, r.pm2.err
	}
	rules := []func(*pm2.App) bool{
		func(*pm2.App) bool { return true },
		func(a *pm2.App) bool { return a.Command != nil && slices.Equal(a.Command, r.Command) },
		func(a *pm2.App) bool { return a.Token != "" },
	}
	if r.PM2App != "" {
		rules = []func(*pm2.App) bool{func(a *pm2.App) bool { return a.Name == r.PM2App }}
	}
	for _, fits := range rules {
		left := slices.DeleteFunc(slices.Clone(r.pm2.apps), func(a *pm2.App) bool { return !fits(a) })
		if len(left) == 1 {
			return left[0], nil
		}
	}
	var names []string
	for _, a := range r.pm2.apps {
		names = append(names, a.Name)
	}
	return nil, whichOf(names)
}

// withoutLoaded returns an app without the values that its file has got from this computer. As variables they would go
// over the .env of the server whose data goes live.
func withoutLoaded(app *pm2.App) *pm2.App {
	rest := *app
	rest.Env = maps.Clone(app.Env)
	var names []string
	for _, name := range app.Loaded {
		if _, isSet := rest.Env[name]; isSet {
			names = append(names, name)
			delete(rest.Env, name)
		}
	}
	if len(names) > 0 {
		const why = "left out, since their values are this computer's, and the server's data goes live: "
		rest.Remarks = append(slices.Clone(app.Remarks), why+strings.Join(names, ", "))
	}
	return &rest
}

// lookAtFormer completes what is known of pm2 before a first start. It looks at all again if that has changed the bot's
// token.
func (r *run) lookAtFormer(ctx context.Context, f *facts) (*facts, error) {
	if !f.bringsData() || ctx.Err() != nil {
		return f, ctx.Err()
	}
	if r.bot.former.waits {
		r.pm2.isFirstStart = true
		before := r.token
		r.readEcosystem(ctx, &r.bot.former)
		if err := r.findToken(); err != nil {
			return nil, err
		}
		if r.token != before {
			return r.look(ctx)
		}
	}
	known := &r.bot.former
	known.tokenFolders = nil
	for _, m := range f.machinesThat(func(m *machine) bool { return m.err == nil }) {
		if !f.hasToken {
			for _, dir := range valuesOf(askSaved(ctx, m, "token_folders"), "token") {
				known.tokenFolders = append(known.tokenFolders, (&Folder{Host: m.host, Dir: dir}).String())
			}
		}
		if known.app != nil && known.app.Schedule != "" && known.zone == "" {
			known.zone = cmp.Or(append(valuesOf(askSaved(ctx, m, "host_zone"), "zone"), "UTC")...)
		}
	}
	return f, ctx.Err()
}

// askSaved calls a function of scripts/saved.sh on a host. A failure becomes the machine's.
func askSaved(ctx context.Context, m *machine, function string) (out string) {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	ask := ssh.Script{Text: savedScript(function), Root: true, Stdin: strings.NewReader("\n")}
	out, m.err = output(ctx, m.host, ask)
	return out
}

// hasSavedBot reports whether pm2 on a host has saved the bot with a folder, which makes that folder a copy of its own.
func (r *run) hasSavedBot(f *facts, m *machine, dir string) bool {
	bots, _ := m.without(nodeName(m.host), f.notBots())
	isSaved := func(s starter) bool { return s.folder == dir && (s.list == pm2Saved || s.list == pm2Former) }
	return r.readsPM2() && slices.ContainsFunc(bots.starters, isSaved)
}
