package deploy

import (
	"context"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/setup"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/input/envfile"
	"github.com/botnode/botnode/internal/input/textfile"
)

// This file reads what the commands of `botnode env` are to change: from their arguments, a prompt, standard input or
// a file. No error has a value.

func readUnset(_ context.Context, args []string) (api.EnvChange, error) {
	return api.EnvChange{Unset: args}, needNames(args)
}

func needNames(args []string) error {
	if len(args) == 0 {
		return terminal.Usagef("name at least one variable; `botnode env list` shows them")
	}
	return nil
}

func (a envCommands) readSet(ctx context.Context, args []string) (change api.EnvChange, err error) {
	if len(args) == 0 {
		return change, terminal.Usagef("name at least one variable, such as OPENAI_KEY or NODE_ENV=production")
	}
	change.Set = make(map[string]string)
	var missing []string
	for i, arg := range args {
		name, value, hasValue := strings.Cut(arg, "=")
		if err := fsm.CheckEnvName(name); err != nil {
			return change, terminal.Usagef("argument %d: %w", i+1, err)
		}
		if !hasValue {
			missing = append(missing, name)
		}
		change.Set[name] = value
	}
	fd, hasTerminal := a.TerminalInput()
	// `env set NAME VALUE` is a likely mistake, and a prompt for the second "name" would show the secret.
	if len(missing) > 1 {
		return change, terminal.Usagef(
			"only one NAME may lack its value: write NAME=VALUE, or give one NAME and then its " +
				"value; `botnode env import` sets many secrets at once")
	}
	for _, name := range missing {
		if hasTerminal {
			change.Set[name], err = a.PromptHidden(ctx, fd, "value of "+name+" (hidden): ")
		} else {
			change.Set[name], err = a.ReadValue()
		}
		if err != nil {
			return change, err
		}
		if change.Set[name] == "" {
			return change, terminal.Usagef("got no value for %s; to set an empty one, write %s=", name, name)
		}
	}
	return change, checkValues(change.Set)
}

func (a envCommands) readImport(_ context.Context, args []string) (change api.EnvChange, err error) {
	source, text, err := a.readEnvFile(args)
	if err != nil {
		return change, err
	}
	if change.Set, err = envfile.Parse(string(text)).Values(); err != nil {
		return change, terminal.Usagef("%s, %w", source, err)
	}
	for _, name := range slices.Sorted(maps.Keys(change.Set)) {
		if setup.IsNodeVariable(name) {
			a.Warnf("%s is left out, since it is for botnode itself; `botnode bot-token set` stores the bot's token\n",
				terminal.Visible(name))
			delete(change.Set, name)
		}
		if strings.Contains(change.Set[name], "$$") {
			a.Warnf("%s keeps its $$, as with dotenv. Docker Compose reads that as one $; if the file is Compose's, "+
				"correct the value with `botnode env set %[1]s`\n", terminal.Visible(name))
		}
	}
	if len(change.Set) == 0 {
		return change, terminal.Usagef("%s has no variables for the bot; expected lines of the form NAME=value", source)
	}
	return change, checkValues(change.Set)
}

// readEnvFile reads the file that the arguments name, or else standard input. source names it for errors.
func (a envCommands) readEnvFile(args []string) (source string, text []byte, err error) {
	_, hasTerminal := a.TerminalInput()
	if len(args) > 1 || (len(args) == 0 && hasTerminal) {
		return "", nil, terminal.Usagef("name one FILE, such as .env")
	}
	if len(args) == 1 && args[0] != "-" {
		if text, err = textfile.Read(args[0], remote.MaxEnvInput); err != nil {
			return "", nil, &terminal.UsageError{Err: err}
		}
		return args[0], text, nil
	}
	if text, err = textfile.Decode(a.Stdin, remote.MaxEnvInput); err != nil {
		return "", nil, terminal.Usagef("standard input %w", err)
	}
	return "standard input", text, nil
}

// checkValues refuses what the cluster would, and a value that JSON would change on its way there.
func checkValues(values map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if err := fsm.CheckEnvVariable(name, values[name]); err != nil {
			return &terminal.UsageError{Err: err}
		}
		if !utf8.ValidString(values[name]) {
			return terminal.Usagef("the value of %s isn't UTF-8 text; convert it, or encode it, as with base64", name)
		}
	}
	return nil
}
