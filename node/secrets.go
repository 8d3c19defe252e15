package node

import (
	"context"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/internal/input/envfile"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// maxOldSecrets bounds the replaced values of a bot that a node goes on hiding.
const maxOldSecrets = 1000

// envSecrets are the values of the bots' variables and of their replicated .env files.
type envSecrets struct {
	hide atomic.Pointer[func(string) string]

	mu    sync.Mutex      // guards what follows
	stale <-chan struct{} // closed when the state may have changed since it was read; nil before the first read
	bots  map[string]*botSecrets
}

// botSecrets are the envSecrets of one bot.
type botSecrets struct {
	// variables and fileSums are what current was made of.
	variables []string
	fileSums  []fileset.Sum
	// current and old are NAME=value. Replaced values stay hidden, since a process that has them may still run.
	current, old []string
	plain        []string // the names whose values aren't hidden
}

// Hide removes from a text the secrets of Options.Hide, and the values of `botnode env` and of replicated .env files.
// It takes no lock, so it may be called while the state is viewed or applied.
func (n *Node) Hide(text string) string {
	if hide := n.envSecrets.hide.Load(); hide != nil {
		text = (*hide)(text)
	}
	return n.o.Hide(text)
}

// HideOutput is Hide for what a worker's processes print. A process may have a new value before followEnv has seen it,
// so HideOutput first reads the state if that has changed. It must not be called in a view of the state.
func (n *Node) HideOutput(text string) string {
	n.readEnvSecrets()
	return n.Hide(text)
}

// followEnv keeps the secrets of Hide up to date.
func (n *Node) followEnv(ctx context.Context) {
	for {
		stale := n.readEnvSecrets()
		select {
		case <-stale:
		case <-ctx.Done():
			return
		}
	}
}

// readEnvSecrets brings the secrets of Hide up to date. It returns a channel that is closed when they may no longer be.
func (n *Node) readEnvSecrets() <-chan struct{} {
	e := &n.envSecrets
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.isUpToDate() {
		return e.stale
	}
	if e.bots == nil {
		e.bots = make(map[string]*botSecrets)
	}
	e.stale = n.TopologyChanged() // before the state is read, so that no change is missed
	hasChanged := false
	for _, bot := range n.o.Bots {
		var env fsm.Env
		var files fileset.Set
		var urls []string
		_, _ = n.Bot(bot.Name, func(b *fsm.Bot) { // a bot that is gone has no values
			env = b.Env
			files = b.Files.Set
			urls = secretsOfURLs(b)
		})
		if e.bots[bot.Name] == nil {
			e.bots[bot.Name] = new(botSecrets)
		}
		if e.bots[bot.Name].update(&env, files, append(urls, n.o.Variables...)) {
			hasChanged = true
		}
	}
	if hasChanged {
		var secrets []string
		for _, b := range e.bots {
			secrets = append(secrets, redact.ValuesOf(slices.Concat(b.old, b.current), b.plain)...)
		}
		e.hide.Store(new(redact.New(secrets)))
	}
	return e.stale
}

// isUpToDate reports whether the state has been read, and hasn't changed since. The caller holds mu.
func (e *envSecrets) isUpToDate() bool {
	select {
	case <-e.stale:
		return false
	default:
		return e.stale != nil
	}
}

// shortestSecretPath keeps a path such as /ping, which any output may have, from being hidden.
const shortestSecretPath = 16

// secretsOfURLs returns the secret parts of a bot's URLs as NAME=value. No name with a space can be marked as plain.
func secretsOfURLs(b *fsm.Bot) (pairs []string) {
	if token, err := admin.WebhookSecret(b.AlertWebhook.URL); err == nil {
		pairs = append(pairs, "the webhook="+token)
	}
	if u, err := url.Parse(b.Heartbeat.URL); err == nil && u.Host != "" {
		pairs = append(pairs, "the heartbeat="+b.Heartbeat.URL)
		if len(u.Path) >= shortestSecretPath {
			pairs = append(pairs, "the heartbeat="+u.Path)
		}
	}
	return pairs
}

// update takes a bot's variables, replicated files and other secrets, and reports whether its secrets have changed. It
// runs at each commit of the files, so its cost mustn't depend on their number.
func (b *botSecrets) update(env *fsm.Env, files fileset.Set, others []string) bool {
	var envFiles []*fileset.File
	var sums []fileset.Sum
	for f := range files.EnvFiles() {
		if envfile.HasName(f.Path) {
			envFiles = append(envFiles, f)
			sums = append(sums, f.Sum())
		}
	}
	variables := append(env.Pairs(), others...)
	if slices.Equal(variables, b.variables) && slices.Equal(sums, b.fileSums) && slices.Equal(env.Plain, b.plain) {
		return false
	}
	current := slices.Clone(variables)
	for _, f := range envFiles {
		entries, _ := envfile.Decode(f.Reader()) // reading from memory can't fail
		current = append(current, entries.Pairs()...)
	}
	slices.Sort(current)
	old := slices.DeleteFunc(slices.Concat(b.old, b.current), func(pair string) bool {
		_, isCurrent := slices.BinarySearch(current, pair)
		return isCurrent
	})
	*b = botSecrets{
		variables: variables, fileSums: sums, plain: env.Plain,
		current: current, old: old[max(0, len(old)-maxOldSecrets):],
	}
	return true
}
