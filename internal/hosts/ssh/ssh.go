// Package ssh runs scripts on other machines, and connects to their ports, through the system's ssh program. So the
// user's keys, agent, jump hosts and known hosts apply.
//
// Only Greet lets ssh ask the user a question, and Greet sends no data. Everything else requires a host key that is
// already known, whatever the user's configuration says.
package ssh

import (
	"context"
	"io"
	"strings"
)

// commonOptions undo the settings that are meant for a login at a terminal, and end a connection to a silent host.
var commonOptions = []string{
	"-T", "-a", "-x",
	"-o", "RemoteCommand=none",
	"-o", "ClearAllForwardings=yes",
	"-o", "ConnectTimeout=10",
	"-o", "ServerAliveInterval=10",
	"-o", "ServerAliveCountMax=4",
}

// strictOptions make ssh fail where it would otherwise ask, or accept an unknown host key.
var strictOptions = []string{"-o", "BatchMode=yes", "-o", "StrictHostKeyChecking=yes"}

// asRoot is a script that runs its arguments as root.
const asRoot = `if [ "$(id -u)" -eq 0 ]; then exec "$@"; fi; ` +
	`sudo -n true || { echo ` + sudoRefused + ` >&2; exit 1; }; exec sudo -n -- "$@"`

// Script is a program for a host's sh.
type Script struct {
	// Text and Args are visible in the list of processes on both machines, so they must not contain a secret.
	Text string
	Args []string // the script's $1, $2 and so on; each arrives unchanged
	// Root runs the script as root: directly if the login is root's, and otherwise by sudo without a password.
	Root   bool
	Stdin  io.Reader // the only way for secrets; may be nil
	Stdout io.Writer // may be nil
	// IsImpatient makes Run fail with a *LimitError, as Dial does, instead of waiting for a firewall's limit.
	IsImpatient bool
}

// Greet logs in to a host and does nothing there. If the user's configuration says so, ssh asks at the terminal
// whether to accept a new host's key. So call Greet for one host at a time.
func Greet(ctx context.Context, h Host) error {
	return process{host: h, mayAsk: true, line: lineOf("true")}.run(ctx)
}

// Run runs a script on a host. The error is an *ExitError if the script has failed. It matches ErrUnreachable if ssh
// has failed, and ErrNoRoot if the script needs root and didn't get it. A script must not exit with 255, which is ssh's
// own code for a failure. What the login prints before the script begins, as a .bashrc may, is dropped.
func Run(ctx context.Context, h Host, s Script) error {
	words := append([]string{"sh", "-c", s.Text, "sh"}, s.Args...)
	if s.Root {
		words = append([]string{"sh", "-c", asRoot, "sh"}, words...)
	}
	p := process{host: h, line: lineOf(words...), stdin: s.Stdin, stdout: s.Stdout, isImpatient: s.IsImpatient}
	return p.run(ctx)
}

// lineOf returns the line with which a host's login shell prints beginMark, and runs a command.
func lineOf(command ...string) []string {
	words := append([]string{"sh", "-c", markBeginning, "sh"}, command...)
	for i, word := range words {
		words[i] = quote(word)
	}
	return []string{strings.Join(words, " ")}
}

// unquotable moves out of single quotes the two characters that sh or fish would interpret inside of them.
var unquotable = strings.NewReplacer(`'`, `'\''`, `\`, `'\\'`)

// quote makes a text one word for the login shell of a host.
func quote(text string) string { return "'" + unquotable.Replace(text) + "'" }
