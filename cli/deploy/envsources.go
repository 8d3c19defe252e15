package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/start"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/input/envfile"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// This file tells the user when a name is both a variable of `botnode env` and in the bot's .env. The variable wins
// then, since the usual libraries don't replace what the environment has. botnode never changes one source to match the
// other: it can't know whether the bot reads the file, nor which of the two values is meant.

// overridden returns those of the names for which a variable keeps the value of the replicated .env from the bot.
func overridden(env *api.Env, names []string) (found []string) {
	for _, v := range env.Variables {
		if slices.Contains(names, v.Name) && !v.SameInFile {
			found = append(found, v.Name)
		}
	}
	return found
}

// overriddenText says that the bot doesn't get some values of .env, and what to type. local is that file's path here.
func overriddenText(names []string, local string) (what, cure string) {
	what = fmt.Sprintf("the bot doesn't get %s from .env, because the variables of `botnode env` win",
		strings.Join(names, ", "))
	cure = fmt.Sprintf("if the bot reads .env itself, run `botnode env unset %s`; if not, `botnode env import %s`. "+
		"To keep a variable's value, take its line out of .env", strings.Join(names, " "), local)
	return what, cure
}

// readEnv returns the cluster's variables.
func readEnv(ctx context.Context, n *remote.AnyNode) (env api.Env, err error) {
	err = n.Ask(ctx, func(ctx context.Context, c *api.Client) (err error) {
		env, err = c.Env(ctx)
		return err
	})
	return env, err
}

// checkPutEnvFile returns an error if a put has a .env of which the bot doesn't get all values. local is the path that
// was put.
func checkPutEnvFile(ctx context.Context, n *remote.AnyNode, put fileset.Set, local string) error {
	file := put.Get(start.EnvFile)
	if file == nil {
		return nil
	}
	env, err := readEnv(ctx, n)
	if err != nil {
		return fmt.Errorf("can't tell whether variables of `botnode env` win over .env: %w", err)
	}
	if env.OtherToken != "" {
		n.Warnf("%s in .env isn't the token with which the bot connects; `botnode bot-token set` changes that one\n",
			terminal.Visible(env.OtherToken))
	}
	entries, _ := envfile.Decode(file.Reader()) // reading from memory can't fail
	if names := overridden(&env, entries.Names()); len(names) > 0 {
		what, cure := overriddenText(names, local)
		return errs.WithHint(errors.New(what), cure)
	}
	return nil
}

// tellOfEnvFile says which value the bot gets of the changed variables that the replicated .env has too.
func (a envCommands) tellOfEnvFile(ctx context.Context, client *api.Client, change *api.EnvChange) {
	env, err := client.Env(ctx)
	if err != nil {
		a.Warnf("can't tell whether the replicated .env has these names too: %s\n", terminal.Visible(err.Error()))
		return
	}
	set := slices.DeleteFunc(overridden(&env, env.File), func(name string) bool {
		_, isSet := change.Set[name]
		return !isSet
	})
	if len(set) > 0 {
		a.Warnf("the replicated .env has another value for %s. The bot gets the variable's, unless it loads that file "+
			"with `override`: then change the file, and run `botnode files put .env`\n",
			terminal.Visible(strings.Join(set, ", ")))
	}
	unset := slices.DeleteFunc(env.File, func(name string) bool { return !slices.Contains(change.Unset, name) })
	if len(unset) > 0 {
		a.Warnf("a bot that reads the replicated .env now gets %s from there, which may be an older value; "+
			"to change or remove it, edit the file, and run `botnode files put .env`\n",
			terminal.Visible(strings.Join(unset, ", ")))
	}
}
