// Package link (not public API) has the messages between a node, a supervisor and an add-on, and the connection that
// carries them: an HTTP request to the proxy's port, upgraded to lines of JSON. docs/design/workers.md says when each
// is sent.
package link

import "strings"

// The paths of the two kinds of link.
const (
	// PathSupervisor takes a supervisor. It shows a client key, or the node's own secret.
	PathSupervisor = "/botnode/supervisor"
	// PathAddon takes the add-on of one process. It shows its copy's key. A POST there is one OpHazard or
	// OpFinding.
	PathAddon = "/botnode/addon"
)

// Protocol is the value of the Upgrade header.
const Protocol = "botnode"

// HeaderEvent names the position of the event for which a request is made. Late follows it if the add-on has
// reported the event as finished.
const (
	HeaderEvent = "Botnode-Event"
	Late        = ";late"
)

// The environment of a worker.
const (
	EnvURL   = "BOTNODE_WORKER_URL" // http://127.0.0.1:PORT
	EnvKey   = "BOTNODE_WORKER_KEY"
	EnvToken = "DISCORD_TOKEN" // the key again, where most programs look for their token
)

// What either kind of client sends, and the node's answers.
const (
	OpHello   = "hello"   // the first message
	OpWelcome = "welcome" // its answer
	OpLeave   = "leave"   // the client wants to stop
	OpLeft    = "left"    // it may
)

// The messages of a supervisor's link.
const (
	OpStart = "start" // from the node: run a copy with Key
	OpStop  = "stop"  // from the node: signal a copy, or with Kill end it at once
	OpEnded = "ended" // to the node: no process of a copy is left
	OpBeat  = "beat"  // both ways, every BeatMS. The node's says whether copies may run
)

// The messages that an add-on sends.
const (
	OpReady  = "ready"  // the library has all guilds of Shards
	OpDone   = "done"   // Events are finished
	OpError  = "error"  // a listener of Event has failed, and Why is its error
	OpBegan  = "began"  // the listeners of Event are about to be called; only if the node has asked
	OpFinal  = "final"  // Event must not run again: it waits for a user, or ends the process
	OpQuit   = "quit"   // the program logs out on purpose, because of Event unless that is 0. Events are finished
	OpHazard = "hazard" // the program does Why: it has a periodic job or a port, which OpPause ends
	// OpIdle says that Events have no work left, awaited or not. It is sent at once, and only if the node has asked.
	OpIdle = "idle"
	// OpUsed says that the program has begun to wait for a user, or has got a user's answer. It is sent at most once
	// a second.
	OpUsed = "used"
	// OpFinding says that the program keeps state which a second process wouldn't share. It is sent once for each Kind.
	OpFinding = "finding"
)

// The kinds of OpFinding, each with what its What names.
const (
	FindingStateFile = "state_file" // the absolute path of a file that the program has read, and then written
	FindingCache     = "cache"      // a package that keeps a database in memory, such as enmap
	FindingDatabase  = "database"   // a database that the program has opened: its address, its file or its package
)

// The messages of a deploy, on the link of an add-on whose hello has a Process.
const (
	OpPause  = "pause"  // from the node: a successor is about to start, so hold the periodic jobs and close the ports
	OpPaused = "paused" // its answer, one for each
	OpResume = "resume" // from the node: the successor has failed and ended, so undo the pause
	OpLinger = "linger" // from the node: the successor serves, so the pause is for good
	OpOpen   = "open"   // its answer, with Waits and Timers. It is repeated when they change, before any OpDone
)

// BeatMS is the interval of OpBeat, in milliseconds.
const BeatMS = 200

// Message is one line of a link. Each Op uses some of the fields.
type Message struct {
	Op string `json:"op"`

	// Settings are in a supervisor's hello.
	Settings *Settings `json:"settings,omitempty"`

	Copy uint64 `json:"copy,omitempty"` // start, stop, ended
	Key  string `json:"key,omitempty"`  // start
	Kill bool   `json:"kill,omitempty"` // stop
	// Release, in start, is the number of the release to run; 0 for the code in the supervisor's own folder.
	Release uint64 `json:"release,omitempty"`
	// Exits, in final, means that the event ends the process with an error.
	Exits bool `json:"exits,omitempty"`
	// Why is the reason of a stop that wasn't planned, or how a copy has ended: "exit status 1".
	Why string `json:"why,omitempty"`
	// ExitCode, in ended, is the program's exit code. It is nil if the program didn't start or couldn't be ended.
	ExitCode *int `json:"exit_code,omitempty"`
	// Stack, in error and with Exits, has the calls as the runtime prints them. In ended it is the last output.
	Stack string `json:"stack,omitempty"`
	// LastLines, in ended, are the last few that the copy had printed on either stream when it was told to stop.
	LastLines string `json:"last_lines,omitempty"`
	// Fresh, in the node's beat, means that the node is in contact with its cluster.
	Fresh bool `json:"fresh,omitempty"`

	// Library is in an add-on's hello: "discord.js 14.28.1". If Lacks names a hook, the add-on only redirects.
	Library string `json:"library,omitempty"`
	Lacks   string `json:"lacks,omitempty"`
	// Confirms, in the same hello, means that it knows OpBegan and OpQuit. An older `botnode run` doesn't.
	Confirms bool `json:"confirms,omitempty"`
	// Standby, in start and in the welcome of an add-on, holds the program's start back until the copy is active. In
	// ready it means that the add-on does so, and that another ready follows when the program has loaded.
	Standby bool `json:"standby,omitempty"`
	// TimeoutMS, in the welcome of an add-on, is how long an event may stay open.
	TimeoutMS int64 `json:"timeout_ms,omitempty"`
	// LoadTimeoutMS, in the same welcome, is that of Settings. For 0 the add-on watches the start for ten seconds.
	LoadTimeoutMS int64 `json:"load_timeout_ms,omitempty"`

	Shards []int `json:"shards,omitempty"` // ready
	// Busy, in ready, means that the program is still loading. Another ready follows.
	Busy bool `json:"busy,omitempty"`

	// Level is above 0 in the hazards with which an older add-on judges overlap. The node ignores those.
	Level uint8 `json:"level,omitempty"`
	// Kind and What are in finding.
	Kind string `json:"kind,omitempty"`
	What string `json:"what,omitempty"`
	// Process tells a copy's processes and threads apart, in an add-on's hello, its welcome, and a hazard.
	Process string `json:"process,omitempty"`
	// Waits and Timers are in open. They count the waits for users, and the timers, that events have begun.
	Waits  int `json:"waits,omitempty"`
	Timers int `json:"timers,omitempty"`

	Event  uint64   `json:"event,omitempty"`  // error, began, final, quit
	Events []uint64 `json:"events,omitempty"` // done, idle, quit
	// Failed, Late and TimedOut are in done. They count, since the last one, listeners that have thrown, requests for
	// an event that was done already, and events that were closed after TimeoutMS.
	Failed   uint64 `json:"failed,omitempty"`
	Late     uint64 `json:"late,omitempty"`
	TimedOut uint64 `json:"timed_out,omitempty"`
}

// ExitedWithZero reports whether an OpEnded says that the program's exit code was 0.
func (m *Message) ExitedWithZero() bool {
	if m.ExitCode != nil {
		return *m.ExitCode == 0
	}
	// A `botnode run` of an earlier version sends no ExitCode. Its text is fixed, since that version is released.
	return strings.HasPrefix(m.Why, "exit status 0")
}

// The values of Settings.Reruns.
const (
	RerunsCrash  = "crash"  // those that a crash has interrupted, unless they are final
	RerunsNever  = "never"  // none that has begun
	RerunsAlways = "always" // also final ones, and those that outlast a drain
)

// Settings say how a supervisor's copies are run.
type Settings struct {
	// Bot is read only from the node's own supervisor. A client key names its bot itself.
	Bot string `json:"bot,omitempty"`
	// Supervisor is a random number, the same on all links of one supervisor. Name tells people where it runs.
	Supervisor uint64 `json:"supervisor"`
	Name       string `json:"name"`
	// Files and the next three are as in fsm.WorkerSetup. They are read only from the node's own supervisor.
	Files          []string `json:"files,omitempty"`
	HasFiles       bool     `json:"has_files,omitempty"`
	AcceptsDeploys bool     `json:"accepts_deploys,omitempty"`
	NeedsRelease   bool     `json:"needs_release,omitempty"`
	// Standby asks for a second copy under another supervisor.
	Standby bool `json:"standby,omitempty"`
	// StandbyStateless is the owner's word that a standby keeps nothing of the database that it has opened.
	StandbyStateless bool `json:"standby_stateless,omitempty"`
	// Exclusive is the opposite of Overlap, for older nodes. They then start no standby either.
	Exclusive bool `json:"exclusive,omitempty"`
	// Overlap means that a successor starts and serves before the old copy has ended.
	Overlap bool `json:"overlap,omitempty"`
	// Reruns says which unfinished events run again. Empty stands for RerunsCrash.
	Reruns string `json:"reruns,omitempty"`
	// MatchByOrder gives a repeated run the remembered answers in their order, whatever its requests contain.
	MatchByOrder bool `json:"match_by_order,omitempty"`
	// KeepFinal reports a final event only when it ends, or its copy does. A prompt waits for that.
	KeepFinal bool `json:"keep_final,omitempty"`
	// Defer has the nodes defer the interactions that the program doesn't answer in time.
	Defer bool `json:"defer,omitempty"`
	// LingerMS is how long a replaced copy may stay for its conversations, and VoiceLingerMS for its voice connections.
	// If LingerMS is 0, it stays for neither.
	LingerMS      int64 `json:"linger_ms,omitempty"`
	VoiceLingerMS int64 `json:"voice_linger_ms,omitempty"`
	// StartTimeoutMS is how long a copy may take to get ready.
	StartTimeoutMS int64 `json:"start_timeout_ms"`
	// LoadTimeoutMS is how long events wait for a copy that has logged in and is still loading; 0 for not at all.
	LoadTimeoutMS int64 `json:"load_timeout_ms,omitempty"`
	// Pace keeps the events of a backlog apart.
	Pace bool `json:"pace,omitempty"`
	// QuietTimeoutMS is how long a deploy waits for a quiet moment, unless it names another time; 0 for not at all.
	QuietTimeoutMS int64 `json:"quiet_timeout_ms,omitempty"`
	// EventTimeoutMS is how long an event may stay open.
	EventTimeoutMS int64 `json:"event_timeout_ms"`
	// DrainTimeoutMS is how long a replaced copy may take to finish its events.
	DrainTimeoutMS int64 `json:"drain_timeout_ms"`
}
