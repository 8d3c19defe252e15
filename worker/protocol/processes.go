package protocol

import (
	"cmp"
	"regexp"

	"github.com/botnode/botnode/worker/link"
)

// lifecycle takes a copy's program from its start, through its login and its drain, to its end.
type lifecycle struct {
	component
	processes processes
	startup   startup
	login     login
	probe     probe
	draining  draining
	verdict   verdict
	// askedToDrain means that the copy has to drain and stop, without waiting for a successor.
	askedToDrain bool
	// lacksDiscord means that the copy has to leave its node, because its requests don't reach Discord from there.
	lacksDiscord bool
}

// processState is what the node knows of the processes of a worker's copy. It only rises.
type processState uint8

const (
	// processesStarted means that the supervisor was told to start the program, which has not connected yet.
	processesStarted processState = iota
	// processesInContact means that the program has connected to this node, or has sent it a request.
	processesInContact
	// processesEnded means that no process of the copy is left.
	processesEnded
)

// processes is what the node knows of the processes of a worker's copy.
type processes struct {
	state processState
	// gotSIGTERM means that an add-on has reported a SIGTERM. The add-on keeps the signal from its program until the
	// copy has drained.
	gotSIGTERM bool
	// toldToStop means that the supervisor was told to end the processes.
	toldToStop bool
	// hasRefusedToken is explained at NoteRefusedToken.
	hasRefusedToken bool
	// exit is set when the processes have ended.
	exit exit
}

// exit is how a copy's processes have ended.
type exit struct {
	// description is for people, such as "exit status 1: no config".
	description string
	// withZero means that the program's exit code was 0.
	withZero bool
	// lastLines is what the program had printed last when it was told to stop.
	lastLines string
}

// exitOf reads a link.OpEnded.
func exitOf(m *link.Message) exit {
	return exit{description: cmp.Or(m.Why, "the worker exited"), withZero: m.ExitedWithZero(), lastLines: m.LastLines}
}

func (p *processes) noteContact() { p.state = max(p.state, processesInContact) }

func (p *processes) haveMadeContact() bool { return p.state >= processesInContact }

func (p *processes) haveEnded() bool { return p.state == processesEnded }

// noteExit records the end of the processes. If the program may be the cause, and never reached the node, the
// description says so.
func (p *processes) noteExit(e exit, cause stopCause) {
	if cause == causeFault && !p.haveMadeContact() {
		e.description += p.explainNoContact(e.description)
	}
	p.state = processesEnded
	p.exit = e
}

// ownLoginCure is for a library without an add-on. Only a variable gets the key in place of the token.
const ownLoginCure = "the program must use " + link.EnvURL + ", and take its token from " + link.EnvToken +
	", not from a file"

// failedLogins match the last output of a program whose login has gone to Discord itself, or to the node with another
// token than its key. The first that matches has the cure. Only some errors tell which library the program has.
var failedLogins = []struct {
	output *regexp.Regexp
	cure   string
}{
	{regexp.MustCompile(`close 4004|\bclient_key\b|\bhikari\.`), ownLoginCure},
	{
		regexp.MustCompile(`TokenInvalid|An invalid token was provided|DiscordAPIError\[`),
		"botnode's add-on didn't load: keep NODE_OPTIONS and BUN_OPTIONS, and don't bundle discord.js",
	},
	{
		regexp.MustCompile(`Improper token|\b(discord|nextcord|disnake)\.errors\.`),
		"botnode's add-on didn't load: keep PYTHONPATH, and start Python without -I, -E and -S",
	},
	{
		regexp.MustCompile(`(?i)invalid token|\b401\b|discord\.com`),
		"discord.js needs its NODE_OPTIONS, discord.py its PYTHONPATH; other libraries must use " + link.EnvURL +
			" and " + link.EnvToken,
	},
}

const refusedToken = "the node has refused the program's token: take the token from " + link.EnvToken +
	", or run `botnode env import .env` if it is there"

// NoteRefusedToken records that the node has refused a request of the program, because it lacked the copy's key.
func (c *WorkerCopy) NoteRefusedToken() { c.life.processes.hasRefusedToken = true }

// explainNoContact returns what to add to the exit's description if the program never connected to the node.
func (p *processes) explainNoContact(description string) string {
	if p.hasRefusedToken {
		return " (" + refusedToken + ")"
	}
	for _, login := range failedLogins {
		if login.output.MatchString(description) {
			return " (" + login.cure + ")"
		}
	}
	return " (before the program connected to the node)"
}

// processesExited stops a copy of which no process is left.
func (l *lifecycle) processesExited(e exit, cause stopCause) {
	if l.processes.haveEnded() {
		return
	}
	l.processes.noteExit(e, cause)
	l.halt(cause, l.processes.exit.description)
}
