package start

import (
	"cmp"
	"slices"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/input/userinput"
	"github.com/botnode/botnode/internal/operator/setting"
	"github.com/botnode/botnode/node"
)

// addBots configures the node's bots from the programs, the bots' sections in the file, and the seed flags.
func (a *Starter) addBots(c *Config, fs *pflag.FlagSet, f *input.File, seeded map[string]bool) error {
	programs, err := a.programs(input.Text(fs, "builtin"), f)
	if err != nil {
		return err
	}
	for _, p := range programs {
		if p.Name == "" {
			return terminal.Usagef("%s: each bot under `bots:` needs a name", f.Path)
		}
		if p.Named != nil {
			p.Named(p.Name)
		}
		b := &node.Bot{Name: p.Name, Seed: fsm.DefaultConfig(), Program: p.Program, InGo: len(a.Options.Programs) > 0}
		b.Seed.Intents = uint64(discord.IntentsDefault)
		if p.Intents != 0 {
			b.Seed.Intents = uint64(p.Intents)
		}
		b.Seed.Caches = p.Caches
		if err := ApplyFor(f, &p, &b.Seed, p.Name); err != nil {
			return err
		}
		if err := seed(input.BotConfig{Config: &b.Seed, Needed: p.Needs()}, fs, seeded, len(programs)); err != nil {
			return err
		}
		if err := admin.CheckConfig(&b.Seed); err != nil {
			return terminal.Usagef("bot %s: %w", p.Name, err)
		}
		if err := configure(f, p); err != nil {
			return err
		}
		c.Node.Bots = append(c.Node.Bots, b)
	}
	return nil
}

// ApplyFor puts a bot's section of the file into its configuration. If the section has a caches key, that key replaces
// the earlier cache policies. The program still gets the policy that it asks for, for each kind that the section
// doesn't name.
func ApplyFor(f *input.File, p *Program, c *fsm.Config, bot string) error {
	if err := f.Apply(input.BotConfig{Config: c, Needed: p.Needs()}, bot, f.Bots[bot]); err != nil {
		return err
	}
	if _, replaced := f.Bots[bot]["caches"]; replaced {
		c.Caches = input.WithCaches(p.Caches, c.Caches)
	}
	return nil
}

// Needed returns the privileged intents that a bot's handlers need, according to this binary's program.
func (a *Starter) Needed(bot string) discord.Intents { return a.ProgramOf(bot).Needs() }

// ProgramOf returns this binary's program for a bot. In the stock binary it returns an empty program, because that
// binary doesn't know what the nodes run.
func (a *Starter) ProgramOf(bot string) *Program {
	for i := range a.Options.Programs {
		if p := &a.Options.Programs[i]; cmp.Or(p.Name, input.DefaultBot) == bot || len(a.Options.Programs) == 1 {
			return p
		}
	}
	return new(Program)
}

// programs returns the bots' code, one for each bot.
func (a *Starter) programs(builtin string, f *input.File) ([]Program, error) {
	programs := slices.Clone(a.Options.Programs)
	names := f.BotNames()
	if len(names) == 0 {
		names = []string{input.DefaultBot}
	}
	for i := range programs {
		if programs[i].Name != "" {
			continue
		}
		programs[i].Name = input.DefaultBot
		if len(programs) == 1 && len(names) == 1 {
			programs[i].Name = names[0]
		}
	}
	if len(programs) > 0 {
		return programs, checkSections(programs, f)
	}
	create, ok := a.Options.Builtins[builtin]
	if !ok && builtin != "none" {
		return nil, terminal.Usagef("--builtin: unknown built-in bot %q", builtin)
	}
	for _, name := range names {
		p := Program{}
		if ok {
			p = create()
		}
		p.Name = name
		programs = append(programs, p)
	}
	return programs, nil
}

// checkSections refuses sections of bots that the program doesn't have.
func checkSections(programs []Program, f *input.File) error {
	var names []string
	for _, p := range programs {
		names = append(names, p.Name)
	}
	for _, name := range f.BotNames() {
		if !slices.Contains(names, name) {
			return f.Unknown(1, "bots: ", name, names)
		}
	}
	return nil
}

// seed puts the values of the seed flags, such as --shards, into a new bot's initial configuration. seeded says which
// of these flags were set on the command line or in the environment.
func seed(c input.BotConfig, fs *pflag.FlagSet, seeded map[string]bool, bots int) error {
	for _, d := range input.InScope(input.ScopeSeed) {
		if !seeded[d.Name] {
			continue
		}
		if bots > 1 && d.Name != "discord-api" {
			return terminal.Usagef("--%s can't be used with %d bots: set it for each bot in the configuration file",
				d.Name, bots)
		}
		row, _ := setting.Find(d.Key())
		if err := c.Set(row, input.Text(fs, d.Name)); err != nil {
			return terminal.Usagef("--%s: %w", d.Name, err)
		}
	}
	return nil
}

// Program is a bot's own code.
type Program struct {
	// Name is the bot's name in the cluster. If it is "", a binary's only program takes the name of
	// the only bot in the configuration file; otherwise it is DefaultBot.
	Name string
	// Named, if set, is called with the final name, before the other callbacks.
	Named func(name string)
	// Settings, if set, receives the author's own settings before the node is created: the app: section of the
	// configuration file, overridden by the app: of the bot's section. An error from it is a configuration error.
	Settings func(app map[string]any) error
	// Configure, if set, receives the same settings as a YAML mapping, so that the program's own
	// types decide what a value means. Its error may wrap a YAML error, which carries the line.
	Configure func(app *yaml.Node) error
	// Commands has the names of the commands that the program registers at Discord.
	Commands []string
	node.Program
}

// configure hands a program its settings.
func configure(f *input.File, p Program) error {
	app, err := f.Settings(p.Name)
	if err != nil {
		return err
	}
	if p.Settings != nil {
		values := make(map[string]any)
		if err = userinput.Decode(app, &values); err == nil {
			err = p.Settings(values)
		}
	}
	if p.Configure != nil && err == nil {
		err = p.Configure(app)
	}
	if err != nil {
		return f.ErrorAt(input.AppKey+": ", err)
	}
	return nil
}
