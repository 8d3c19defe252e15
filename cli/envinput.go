package cli

import (
	"context"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/setup"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/input/envfile"
	"github.com/botnode/botnode/internal/input/textfile"
)

// This file reads what the commands of `botnode env` are to change: from their arguments, a prompt, standard input or
// a file. No error has a value.

// maxEnvInput bounds what is read of a file or of standard input, in bytes.
const maxEnvInput = 1 << 20

func readUnset(_ context.Context, args []string) (api.EnvChange, error) {
	return api.EnvChange{Unset: args}, needNames(args)
}

func needNames(args []string) error {
	if len(args) == 0 {
		return usagef("name at least one variable; `botnode env list` shows them")
	}
	return nil
}

func (a envCommands) readSet(ctx context.Context, args []string) (change api.EnvChange, err error) {
	if len(args) == 0 {
		return change, usagef("name at least one variable, such as OPENAI_KEY or NODE_ENV=production")
	}
	change.Set = make(map[string]string)
	var missing []string
	for i, arg := range args {
		name, value, hasValue := strings.Cut(arg, "=")
		if err := fsm.CheckEnvName(name); err != nil {
			return change, usagef("argument %d: %w", i+1, err)
		}
		if !hasValue {
			missing = append(missing, name)
		}
		change.Set[name] = value
	}
	terminal, hasTerminal := a.terminalInput()
	// `env set NAME VALUE` is a likely mistake, and a prompt for the second "name" would show the secret.
	if len(missing) > 1 {
		return change, usagef("only one NAME may lack its value: write NAME=VALUE, or give one NAME and then its " +
			"value; `botnode env import` sets many secrets at once")
	}
	for _, name := range missing {
		if hasTerminal {
			change.Set[name], err = a.promptHidden(ctx, terminal, "value of "+name+" (hidden): ")
		} else {
			change.Set[name], err = a.readValue()
		}
		if err != nil {
			return change, err
		}
		if change.Set[name] == "" {
			return change, usagef("got no value for %s; to set an empty one, write %s=", name, name)
		}
	}
	return change, checkValues(change.Set)
}

// readValue reads a value from standard input, without the line break that echo and editors add at its end.
func (a envCommands) readValue() (string, error) {
	text, err := textfile.Decode(a.stdin, maxEnvInput)
	if err != nil {
		return "", usagef("standard input %w", err)
	}
	return strings.TrimSuffix(string(text), "\n"), nil
}

func (a envCommands) readImport(_ context.Context, args []string) (change api.EnvChange, err error) {
	source, text, err := a.readEnvFile(args)
	if err != nil {
		return change, err
	}
	if change.Set, err = envfile.Parse(string(text)).Values(); err != nil {
		return change, usagef("%s, %w", source, err)
	}
	for _, name := range slices.Sorted(maps.Keys(change.Set)) {
		if setup.IsNodeVariable(name) {
			a.warnf("%s is left out, since it is for botnode itself; `botnode bot-token set` stores the bot's token\n",
				visible(name))
			delete(change.Set, name)
		}
	}
	if len(change.Set) == 0 {
		return change, usagef("%s has no variables for the bot; expected lines of the form NAME=value", source)
	}
	return change, checkValues(change.Set)
}

// readEnvFile reads the file that the arguments name, or else standard input. source names it for errors.
func (a envCommands) readEnvFile(args []string) (source string, text []byte, err error) {
	_, hasTerminal := a.terminalInput()
	if len(args) > 1 || (len(args) == 0 && hasTerminal) {
		return "", nil, usagef("name one FILE, such as .env")
	}
	if len(args) == 1 && args[0] != "-" {
		if text, err = textfile.Read(args[0], maxEnvInput); err != nil {
			return "", nil, &usageError{err}
		}
		return args[0], text, nil
	}
	if text, err = textfile.Decode(a.stdin, maxEnvInput); err != nil {
		return "", nil, usagef("standard input %w", err)
	}
	return "standard input", text, nil
}

// checkValues refuses what the cluster would, and a value that JSON would change on its way there.
func checkValues(values map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if err := fsm.CheckEnvVariable(name, values[name]); err != nil {
			return &usageError{err}
		}
		if !utf8.ValidString(values[name]) {
			return usagef("the value of %s isn't UTF-8 text; convert it, or encode it, as with base64", name)
		}
	}
	return nil
}
