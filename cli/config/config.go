package config

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/start"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/input/userinput"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/operator/setting"
)

// configCommands manage a bot's configuration and check start's configuration file.
type configCommands struct {
	*remote.Caller
	start *start.Starter // checks a file exactly as start does
}

func (a configCommands) command() *cobra.Command {
	show := remote.Query(a.Caller, &cobra.Command{
		Use: "show", Short: "Print the bot's replicated configuration", Args: terminal.Exactly(),
		Long: "Print the bot's replicated configuration as the `bots:` section of a configuration file. " +
			"You can edit it and pass it to `config apply`. `config get` also lists what comes from the nodes' flags.",
	}, func(ctx context.Context, c *api.Client, _ []string) (api.BotConfig, error) { return c.Config(ctx) }, a.show)
	check := &cobra.Command{
		Use: "check FILE", Short: "Check a configuration file", Args: terminal.Exactly("FILE"),
		RunE: func(_ *cobra.Command, args []string) error { return a.checkFile(args[0]) },
	}
	diff := a.Remote(&cobra.Command{
		Use: "diff FILE", Short: "Show what `config apply` would change", Args: terminal.Exactly("FILE"),
	}, remote.ReadTimeout, func(ctx context.Context, c *api.Client, args []string) error {
		_, _, err := a.fileDiff(ctx, c, args[0])
		if errors.Is(err, errs.ErrConflict) {
			a.Warnf("`config apply` would refuse the file: %v\n", err)
			return nil
		}
		return err
	})
	apply := a.Remote(&cobra.Command{
		Use: "apply FILE", Short: "Update the bot's replicated configuration from a file",
		Args: terminal.Exactly("FILE"),
		Long: "Update the bot's replicated configuration from its section under `bots:` in FILE. " +
			"Omitted keys keep their values. The command prints each change and when it takes effect. " +
			"Nothing is changed if the configuration has changed since the `# revision` that `config show` " +
			"wrote into FILE, or if one of the changes isn't possible while the bot runs.",
	}, 0, func(ctx context.Context, c *api.Client, args []string) error {
		return a.change(ctx, c, func(ctx context.Context) error {
			now, next, err := a.fileDiff(ctx, c, args[0])
			return a.configure(ctx, c, now, next, err)
		})
	})
	set := a.Remote(&cobra.Command{
		Use: "set KEY=VALUE...", Short: "Set individual keys of the bot's replicated configuration",
		Args: cobra.MinimumNArgs(1),
		Long: "Set individual keys of the bot's replicated configuration, like `config apply` without a file. " +
			"The command says when each change takes effect.\n\n" +
			"Keys like worker_reruns override the flag of the same name on all nodes, until they are set to default. " +
			"alert_webhook and heartbeat_url take their URL from a prompt or from standard input, " +
			"and need the right admin.",
		Example: "  botnode config set worker_reruns=crash worker_start_timeout=3m\n" +
			"  botnode config set worker_reruns=default\n" +
			"  botnode config set alert_webhook\n" +
			"  botnode config set heartbeat_url\n" +
			"  botnode config set worker_max_memory=500MiB 'worker_restart_at=0 4 * * *'\n" +
			"  botnode config set intents=default,guild_members\n" +
			"  botnode config set 'caches.messages={max: 10000}'",
	}, 0, a.set)
	return terminal.Group("config", "Show or change the bot's replicated configuration", nil,
		a.WithOut(show), a.getCommand(), check, diff, apply, set)
}

// change runs a change of the bot's settings within CommandTimeout.
func (a configCommands) change(ctx context.Context, client *api.Client, run func(context.Context) error) error {
	bounded, cancel := context.WithTimeout(ctx, remote.CommandTimeout)
	defer cancel()
	if err := run(bounded); err != nil {
		return err
	}
	a.BackUpProject(ctx, client, a.Printer, api.OccasionSettings) // or a restore would bring the old settings back
	return nil
}

// set runs `botnode config set`.
func (a configCommands) set(ctx context.Context, client *api.Client, args []string) error {
	urls, pairs, err := a.takeSecretURLs(ctx, args)
	if err != nil {
		return err
	}
	return a.change(ctx, client, func(ctx context.Context) (err error) {
		if len(pairs) > 0 {
			err = a.setPairs(ctx, client, pairs)
		}
		if err != nil {
			return err
		}
		return a.setSecretURLs(ctx, client, urls)
	})
}

func (a configCommands) setPairs(ctx context.Context, client *api.Client, pairs []string) error {
	now, err := client.Config(ctx)
	if err != nil {
		return err
	}
	next, err := a.diff(now, func(c *fsm.Config) error {
		return SetKeys(input.BotConfig{Config: c, Needed: a.start.Needed(now.Bot)}, pairs)
	})
	return a.configure(ctx, client, now, next, err)
}

func decodeConfig(raw json.RawMessage) (fsm.Config, error) {
	c := fsm.DefaultConfig()
	if err := json.Unmarshal(raw, &c); err != nil {
		return c, fmt.Errorf("can't decode the configuration: %w", err)
	}
	return c, nil
}

func (a configCommands) show(b api.BotConfig) {
	c, err := decodeConfig(b.Config)
	if err != nil {
		a.Printf("%s\n", b.Config)
		return
	}
	a.Printf("%s\nbots:\n  %s:\n", a.Style.Dim(fmt.Sprintf("# revision %d", b.Revision)), input.YamlText(b.Bot))
	nested := false
	for _, l := range Lines(c) {
		kind, ok := strings.CutPrefix(l.key, cachePrefix)
		if ok && !nested {
			a.Printf("    caches:\n")
			nested = true
		}
		if ok {
			a.Printf("      %s: %s\n", kind, l.value)
			continue
		}
		a.Printf("    %s\n", l)
	}
}

// checkFile runs the checks of both `start` and `config apply` on a configuration file.
func (a configCommands) checkFile(path string) error {
	f, err := input.ReadFile(path)
	if err != nil {
		return err
	}
	fs := input.StartFlags()
	if _, err := a.start.Merge(fs, f, nil); err != nil {
		if strings.HasPrefix(err.Error(), path) {
			return err
		}
		return fmt.Errorf("%s: %w", path, err)
	}
	a.missingFiles(f, fs)
	a.Printf("%s is valid: %s, %s\n", path, plural.Of(len(f.Keys), "node key"), plural.Of(len(f.Bots), "bot"))
	return nil
}

// missingFiles warns about files that the configuration names and that don't exist here. That is no
// error: the configuration may be for another machine, or the node may no longer need them.
func (a configCommands) missingFiles(f *input.File, fs *pflag.FlagSet) {
	named := make(map[string]string)
	for _, d := range input.InScope(input.ScopeStart) {
		if d.Value == "FILE" && !d.NoFile {
			named[d.Key()] = input.Text(fs, d.Name)
		}
	}
	for name, section := range f.Bots {
		if e, ok := section["token_file"]; ok {
			named["bots: "+name+": token_file"], _ = f.Words(e) // invalid values were already rejected
		}
	}
	for _, key := range slices.Sorted(maps.Keys(named)) {
		if path := named[key]; path != "" {
			path, err := userinput.Home(path)
			if err == nil {
				_, err = os.Stat(path)
			}
			if err != nil {
				a.Warnf("%s: %v\n", key, err)
			}
		}
	}
}

// SetKeys changes the keys that are given as KEY=VALUE.
func SetKeys(c input.BotConfig, pairs []string) error {
	for _, pair := range pairs {
		name, value, ok := strings.Cut(pair, "=")
		if kind, isCache := strings.CutPrefix(name, cachePrefix); ok && isCache {
			if err := input.SetCache(c.Config, kind, value); err != nil {
				return terminal.Usagef("%s: %w", name, err)
			}
			continue
		}
		row, isKnown := setting.Find(name)
		switch {
		case !ok:
			return terminal.Usagef("invalid argument %q: expected KEY=VALUE, such as intents=default", pair)
		case !isKnown &&
			slices.ContainsFunc(input.InScope(input.ScopeStart), func(d input.FlagDef) bool { return d.Key() == name }):
			return terminal.Usagef("%s is a setting of each node, and not of the bot: "+
				"run `botnode setup --node-env %s=VALUE`, "+
				"or, without setup, restart the nodes with --%s",
				name, input.VariablePrefix+strings.ToUpper(name), strings.ReplaceAll(name, "_", "-"))
		case !isKnown:
			return terminal.Usagef("unknown key %q: %s", name, input.KeyHint(name, SettableKeys()))
		case row.StoredIn() == "" || input.FieldDecoders[name] != nil:
			return terminal.Usagef("%s can only be set in a file: see `botnode config apply`", name)
		}
		if err := c.Set(row, value); err != nil {
			return terminal.Usagef("%s: %w", name, err)
		}
	}
	return nil
}

// fileDiff is like diff, for the change that the bot's section in a configuration file would make.
func (a configCommands) fileDiff(
	ctx context.Context, client *api.Client, path string,
) (api.BotConfig, json.RawMessage, error) {
	f, err := input.ReadFile(path)
	if err != nil {
		return api.BotConfig{}, nil, err
	}
	if client.Bot == "" && len(f.Bots) == 1 {
		client.Bot = f.BotNames()[0]
	}
	now, err := client.Config(ctx)
	if err != nil {
		return now, nil, err
	}
	if _, ok := f.Bots[now.Bot]; !ok {
		return now, nil, terminal.Usagef("%s has no section for bot %s under `bots:`", path, now.Bot)
	}
	next, err := a.diff(now, func(c *fsm.Config) error {
		if err := start.ApplyFor(f, a.start.ProgramOf(now.Bot), c, now.Bot); err != nil {
			return err
		}
		if err := admin.CheckConfig(c); err != nil {
			return terminal.Usagef("%s: bots: %s: %w", path, now.Bot, err)
		}
		return nil
	})
	if err == nil && next != nil { // a file that changes nothing undoes nothing, so it can be applied twice
		err = f.CheckRevision(now)
	}
	return now, next, err
}

// diff prints the effect of a change and returns the new configuration, or nil if nothing changes.
func (a configCommands) diff(now api.BotConfig, change func(*fsm.Config) error) (json.RawMessage, error) {
	c, err := decodeConfig(now.Config)
	if err != nil {
		return nil, err
	}
	before := Lines(c)
	hadParts := c.WorkerParts != ""
	if err := change(&c); err != nil {
		return nil, err
	}
	if err := admin.CheckConfig(&c); err != nil {
		return nil, &terminal.UsageError{Err: err}
	}
	if !a.printDiff(before, Lines(c)) {
		return nil, nil
	}
	if !hadParts && c.WorkerParts != "" {
		a.warnOfHome(c.Placement)
	}
	return json.Marshal(c)
}

// warnOfHome tells a user who spreads a bot that its home, which `botnode setup` may have set, prevents that.
func (a configCommands) warnOfHome(placement string) {
	if p, _ := fsm.ParsePlacement(placement); len(p.Names()) == 1 {
		a.Warnf("all parts run on the bot's home, %s, until `botnode config set placement=spread`\n", p.Names()[0])
	}
}

// printDiff prints the keys that differ, and how each change takes effect. It reports whether any key differs.
func (a configCommands) printDiff(before, after []Line) bool {
	old := make(map[string]string)
	next := make(map[string]string)
	for _, l := range before {
		old[l.key] = l.value
	}
	for _, l := range after {
		next[l.key] = l.value
	}
	var changed []string
	for _, l := range append(before, after...) { // removed keys keep their position
		was, had := old[l.key]
		is, has := next[l.key]
		unchanged := had && has && was == is
		if unchanged || slices.Contains(changed, l.key) {
			continue
		}
		changed = append(changed, l.key)
		if had {
			a.Printf("%s\n", a.Style.Red("- "+l.key+": "+was))
		}
		if has {
			a.Printf("%s\n", a.Style.Green("+ "+l.key+": "+is))
		}
	}
	if len(changed) == 0 {
		a.Printf("no changes\n")
	}
	for _, row := range setting.Rows {
		matches := func(key string) bool { return key == row.Key || strings.HasPrefix(key, row.Key+".") }
		if slices.ContainsFunc(changed, matches) {
			effect := cmp.Or(overlapEffects[row.Key][next[row.Key]], row.Effect)
			a.Printf("%s\n", a.Style.Dim("  "+row.Key+" takes effect: "+effect))
		}
	}
	return len(changed) > 0
}

// configure replaces the current configuration, now, by next. The node refuses if the configuration has changed since
// now was read. next and err are the results of diff: configure does nothing if err is set or next is nil.
func (a configCommands) configure(
	ctx context.Context, client *api.Client, now api.BotConfig, next json.RawMessage, err error,
) error {
	if err != nil || next == nil {
		return err
	}
	if next, err = withRemovals(now.Config, next); err != nil {
		return err
	}
	rev, err := client.Configure(ctx, now.Revision, next)
	if err != nil {
		return err
	}
	a.Printf("bot %s is at configuration revision %d\n", now.Bot, rev)
	return nil
}

// withRemovals gives the configuration next a null for each key that it removes from now, since a node keeps some keys
// that are only left out. A key that this version doesn't know stays left out.
func withRemovals(now, next json.RawMessage) (json.RawMessage, error) {
	known, err := decodeConfig(now)
	if err != nil {
		return nil, err
	}
	var before, after map[string]json.RawMessage
	text, err := json.Marshal(known)
	if err = errors.Join(err, json.Unmarshal(text, &before), json.Unmarshal(next, &after)); err != nil {
		return nil, err
	}
	for key := range before {
		if after[key] == nil {
			after[key] = json.RawMessage("null")
		}
	}
	return json.Marshal(after)
}

// Command returns `botnode config`, which checks a file exactly as starter does.
func Command(a *remote.Caller, starter *start.Starter) *cobra.Command {
	return configCommands{a, starter}.command()
}
