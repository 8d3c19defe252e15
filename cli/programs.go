package cli

import (
	"cmp"
	"slices"

	"github.com/spf13/pflag"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/setting"
	"github.com/botnode/botnode/node"
)

// addBots configures the node's bots from the programs, the bots' sections in the file, and the seed flags.
func (a *starter) addBots(c *startConfig, fs *pflag.FlagSet, f *file, seeded map[string]bool) error {
	programs, err := a.programs(text(fs, "builtin"), f)
	if err != nil {
		return err
	}
	for _, p := range programs {
		if p.Name == "" {
			return usagef("%s: each bot under `bots:` needs a name", f.path)
		}
		if p.Named != nil {
			p.Named(p.Name)
		}
		b := &node.Bot{Name: p.Name, Seed: fsm.DefaultConfig(), Program: p.Program, InGo: len(a.o.Programs) > 0}
		b.Seed.Intents = uint64(discord.IntentsDefault)
		if p.Intents != 0 {
			b.Seed.Intents = uint64(p.Intents)
		}
		b.Seed.Caches = p.Caches
		if err := f.applyFor(&p, &b.Seed, p.Name); err != nil {
			return err
		}
		if err := seed(botConfig{&b.Seed, p.Needs()}, fs, seeded, len(programs)); err != nil {
			return err
		}
		if err := admin.CheckConfig(&b.Seed); err != nil {
			return usagef("bot %s: %w", p.Name, err)
		}
		if err := f.configure(p); err != nil {
			return err
		}
		c.node.Bots = append(c.node.Bots, b)
	}
	return nil
}

// applyFor puts a bot's section of the file into its configuration. If the section has a caches key, that key replaces
// the earlier cache policies. The program still gets the policy that it asks for, for each kind that the section
// doesn't name.
func (f *file) applyFor(p *Program, c *fsm.Config, bot string) error {
	if err := f.apply(botConfig{c, p.Needs()}, bot, f.bots[bot]); err != nil {
		return err
	}
	if _, replaced := f.bots[bot]["caches"]; replaced {
		c.Caches = withCaches(p.Caches, c.Caches)
	}
	return nil
}

// needed returns the privileged intents that a bot's handlers need, according to this binary's program.
func (a *starter) needed(bot string) discord.Intents { return a.programOf(bot).Needs() }

// programOf returns this binary's program for a bot. In the stock binary it returns an empty program, because that
// binary doesn't know what the nodes run.
func (a *starter) programOf(bot string) *Program {
	for i := range a.o.Programs {
		if p := &a.o.Programs[i]; cmp.Or(p.Name, DefaultBot) == bot || len(a.o.Programs) == 1 {
			return p
		}
	}
	return new(Program)
}

// programs returns the bots' code, one for each bot.
func (a *starter) programs(builtin string, f *file) ([]Program, error) {
	programs := slices.Clone(a.o.Programs)
	names := f.botNames()
	if len(names) == 0 {
		names = []string{DefaultBot}
	}
	for i := range programs {
		if programs[i].Name != "" {
			continue
		}
		programs[i].Name = DefaultBot
		if len(programs) == 1 && len(names) == 1 {
			programs[i].Name = names[0]
		}
	}
	if len(programs) > 0 {
		return programs, checkSections(programs, f)
	}
	create, ok := a.o.Builtins[builtin]
	if !ok && builtin != "none" {
		return nil, usagef("--builtin: unknown built-in bot %q", builtin)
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
func checkSections(programs []Program, f *file) error {
	var names []string
	for _, p := range programs {
		names = append(names, p.Name)
	}
	for _, name := range f.botNames() {
		if !slices.Contains(names, name) {
			return f.unknown(1, "bots: ", name, names)
		}
	}
	return nil
}

// seed puts the values of the seed flags, such as --shards, into a new bot's initial configuration. seeded says which
// of these flags were set on the command line or in the environment.
func seed(c botConfig, fs *pflag.FlagSet, seeded map[string]bool, bots int) error {
	for _, d := range flags(scopeSeed) {
		if !seeded[d.name] {
			continue
		}
		if bots > 1 && d.name != "discord-api" {
			return usagef("--%s can't be used with %d bots: set it for each bot in the configuration file",
				d.name, bots)
		}
		row, _ := setting.Find(d.key())
		if err := c.set(row, text(fs, d.name)); err != nil {
			return usagef("--%s: %w", d.name, err)
		}
	}
	return nil
}
