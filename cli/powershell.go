package cli

import (
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/cli/terminal"
)

// npm installs botnode as a script for PowerShell, and PowerShell keeps a bare -- from a script. What is left can't be
// told from other arguments for sure, so botnode refuses it, and names the form that every shell passes on.

const hintQuoteDash = `PowerShell drops a bare --, so put it in quotes, as in: "--" node bot.js; ` +
	"a list with commas needs quotes too"

// mayHaveLostDash reports whether a command that takes -- has got arguments without it, and
// may have been typed in PowerShell.
func (a *app) mayHaveLostDash(cmd *cobra.Command) bool {
	_, hasPowerShell := a.Env("PSModulePath")
	takesDash := cmd != nil && strings.Contains(cmd.Use, "-- COMMAND")
	return hasPowerShell && takesDash && cmd.Flags().NArg() > 0 && !slices.Contains(a.o.Args, "--")
}

// usualProgram matches the programs that start bots.
var usualProgram = regexp.MustCompile(`^(node|np[mx]|pnpm|yarn|bun|deno|tsx|py|python[\d.]*|uv|poetry|pdm|pipenv|sh)$`)

// checkNoCommandAmongHosts keeps setup from taking the words of a command for hosts, and from logging in to bot.py.
func (a *app) checkNoCommandAmongHosts(cmd *cobra.Command, hosts []string) error {
	for _, word := range hosts {
		info, err := os.Stat(word)
		isFile := err == nil && !info.IsDir()
		if a.mayHaveLostDash(cmd) && (isFile || usualProgram.MatchString(word)) {
			return terminal.Usagef("%s looks like a part of the bot's command, but no -- has come before it; "+
				"if it is a host, write USER@%[1]s", word)
		}
	}
	return nil
}
