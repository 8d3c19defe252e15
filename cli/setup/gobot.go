package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/hosts/tunnel"
	"github.com/botnode/botnode/internal/operator/errs"
)

// The ways in which a new version of a bot in Go fails.
var (
	ErrBuild   = errors.New("the bot can't be built")
	ErrStart   = errors.New("the bot doesn't start")
	ErrCrash   = errors.New("the bot has crashed")
	ErrFailing = errors.New("the new build fails for its users")
)

// GoBot is a bot of the Go framework that setup has installed. Its methods need ssh, but no node that works.
type GoBot struct {
	r *run
	// Watch is how long a change is watched for crashes and new errors, once all nodes have got ready with it.
	Watch time.Duration
}

// OpenGoBot looks at all hosts of a project. At least one of them has to answer.
func OpenGoBot(ctx context.Context, file *project.File, secrets *project.Secrets, out io.Writer) (*GoBot, error) {
	f := &facts{}
	for _, h := range secrets.Machines() {
		f.machines = append(f.machines, &machine{host: h, instance: secrets.InstanceAt(h), wanted: true})
	}
	f.askMachines(func(m *machine) error {
		m.id = nodeName(m.host)
		said, err := output(ctx, m.host, ssh.Script{Text: m.script("records", "node"), Root: true})
		if errors.Is(err, ssh.ErrUnreachable) {
			return fmt.Errorf("%w: %w", errs.ErrUnreachable, err)
		}
		if err := cmp.Or(err, m.read(said)); err != nil {
			return err
		}
		if m.record == nil || m.record.Go == nil || m.cluster() != secrets.Cluster {
			m.record = nil
			return fmt.Errorf("%w: %s has no node of this bot in Go", errs.ErrRefused, m.host)
		}
		m.id = m.record.ID
		return nil
	})
	if f.firstRecord() == nil {
		return nil, cmp.Or(f.missingHost(), errs.ErrUnreachable)
	}
	return &GoBot{r: &run{
		Options: Options{Dir: file.Dir, Out: out, inGo: true}, file: file, secrets: secrets, token: secrets.BotToken,
		found: f, tunnels: map[tunnel.Node]*tunnel.Tunnel{},
	}}, nil
}

// reached returns the hosts that have answered, and have a node of the bot.
func (f *facts) reached() []*machine {
	return f.machinesThat(func(m *machine) bool { return m.err == nil })
}

// missingHost returns why the first host that isn't reached has failed, or nil.
func (f *facts) missingHost() error {
	for _, m := range f.machines {
		if m.err != nil {
			return m.err
		}
	}
	return nil
}

// Close ends the connections to the nodes.
func (b *GoBot) Close() { b.r.close() }

// GoVersions names the builds of a bot in Go. It is the JSON of `botnode deploy`, `rollback` and `releases`.
type GoVersions struct {
	Build    string `json:"build"`
	Previous string `json:"previous,omitempty"`
	// Unfinished is the build of a command that is under way, or was interrupted.
	Unfinished string `json:"unfinished,omitempty"`
}

// Versions names the builds that the hosts have.
func (b *GoBot) Versions() GoVersions {
	t := b.r.found.accepted()
	v := GoVersions{Build: t.Build.Name}
	if t.Previous != nil {
		v.Previous = t.Previous.Name
	}
	if tried := b.r.found.interrupted(); tried != nil {
		v.Unfinished = tried.Version
	}
	return v
}

// Variables returns the bot's environment variables as NAME=value, sorted.
func (b *GoBot) Variables() []string { return pairsOf(b.r.found.accepted().settings) }

// UsedVariables is Variables with the values that the bot has had, or has failed to start with.
func (b *GoBot) UsedVariables() []string { return b.r.found.usedVariables() }

// Hider returns a function that hides the bot's token and the present and former values of its variables, but for the
// plain names.
func (b *GoBot) Hider(plain []string) func(string) string {
	return redact.New(append(redact.ValuesOf(b.UsedVariables(), plain), b.r.token))
}

// Nodes returns the way to each node, by the node's id.
func (b *GoBot) Nodes() map[string]tunnel.Node {
	nodes := map[string]tunnel.Node{}
	for _, m := range b.r.found.machines {
		nodes[m.id] = m.node()
	}
	return nodes
}

// Deploy builds the project's folder, and has all nodes run it.
func (b *GoBot) Deploy(ctx context.Context) error {
	f := b.r.found
	if err := b.checkHosts(); err != nil {
		return err
	}
	built, err := b.r.buildFolder(ctx, f.reached())
	if err != nil {
		return err
	}
	if err := b.r.checkStub(ctx, f.reached()); err != nil {
		return err
	}
	return b.change(ctx, f.accepted().withBuild(built))
}

// Rollback has all nodes run the previous build, with the variables that they have now.
func (b *GoBot) Rollback(ctx context.Context) error {
	if err := b.checkHosts(); err != nil {
		return err
	}
	target, err := b.r.found.rollbackTarget()
	if err != nil {
		return err
	}
	if live := b.r.found.accepted().Build.Name; live != target.Build.Name {
		b.r.printf("going back from build %s to %s\n", live, target.Build.Name)
	}
	return b.change(ctx, target)
}

// Restart restarts all nodes, with a change of their variables that may be empty. An empty value removes a variable.
func (b *GoBot) Restart(ctx context.Context, env api.EnvChange) error {
	f := b.r.found
	if err := b.checkHosts(); err != nil {
		return err
	}
	if _, isSet := env.Set["DISCORD_TOKEN"]; isSet {
		return badRequest("run `botnode bot-token set`", "the bot's Discord token isn't one of its variables")
	}
	target := f.accepted()
	for _, name := range env.Unset {
		if botVariables(target.settings)[name] == "" && (f.isSettled() || IsNodeVariable(name)) {
			return errs.WithHint(fmt.Errorf("%w: the variable %s", errs.ErrNotFound, name),
				"`botnode env list` shows the variables")
		}
		delete(target.settings, name)
	}
	maps.Copy(target.settings, env.Set)
	maps.DeleteFunc(target.settings, func(_, value string) bool { return value == "" })
	if err := checkVariables(botVariables(target.settings)); err != nil {
		return err
	}
	target.isOnlyRestart = len(env.Set)+len(env.Unset) == 0 && f.interrupted() == nil
	return b.change(ctx, target)
}
