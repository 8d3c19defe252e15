// Package link (not public API) defines the messages with which a node controls a worker, which is a bot in discord.js
// or discord.py that botnode runs. A link is the connection that carries them: an HTTP request to the node's proxy
// port, upgraded to lines of JSON.
//
// A node has links to two kinds of peer. A supervisor starts and stops copies, and a copy is one running instance of
// the worker, with all its processes. The add-on is botnode's code inside each of those processes: it tells the node
// what the program does with its events. An event is named by its position in the journal. docs/design/workers.md has
// an example, and the reasons.
package link

// The paths of the links.
const (
	// PathSupervisor is where a supervisor opens its link. It authenticates with a client key, or with the node's
	// secret if it runs in the node's own process.
	PathSupervisor = "/botnode/supervisor"
	// PathAddon is where the add-on of one process opens its link, with the key of its copy. A POST to this path opens
	// no link, and carries a single OpHazard, OpFinding or OpWrote.
	PathAddon = "/botnode/addon"
	// PathOutput is where a supervisor opens a further link for the output of one copy, with the key of that copy.
	PathOutput = "/botnode/output"
	// PathChannel is where a spread manager and each of its children open a further link, for their messages to each
	// other. See channel.go.
	PathChannel = "/botnode/channel"
)

// Protocol is the value of the Upgrade header.
const Protocol = "botnode"

// HeaderEvent is a header of a worker's REST requests. Its value is the position of the event whose listener makes the
// request. Late is appended to that position if the add-on has already reported the event as finished. OnBehalf
// and a name for the event's run are appended if the listener runs elsewhere, and has asked for the request through
// broadcastEval.
const (
	HeaderEvent = "Botnode-Event"
	Late        = ";late"
	OnBehalf    = ";for="
)

// The environment variables that a supervisor sets for a worker's process.
const (
	EnvURL   = "BOTNODE_WORKER_URL" // the address of the node's proxy: http://127.0.0.1:PORT
	EnvKey   = "BOTNODE_WORKER_KEY" // the copy's key
	EnvToken = "DISCORD_TOKEN"      // the same key, in the variable where most programs look for their token
)

// The values of Message.Op on both kinds of link. In the comments on all ops, capitalized words are fields of Message.
const (
	OpHello   = "hello"   // to the node: the first message of a link
	OpWelcome = "welcome" // from the node: the answer to OpHello
	OpLeave   = "leave"   // to the node: the supervisor or the process wants to stop
	OpLeft    = "left"    // from the node: the answer to OpLeave, when the sender may stop
)

// The values of Message.Op on a supervisor's link. The add-on of a child, which is a process that the program has
// started for some of its shards, also gets OpStop, and sends OpEnded just before its end.
const (
	OpStart = "start" // from the node: start the copy with the id Copy, and give it Key
	OpStop  = "stop"  // from the node: signal the copy's processes to end, or with Kill end them at once
	OpEnded = "ended" // to the node: no process of the copy is left
	OpBeat  = "beat"  // both ways, every BeatMS: the sender is alive. The node's beat says whether copies may run
)

// OpSettings tells a supervisor the Settings that are in force from now on: those of its hello, with the bot's
// replicated settings in their place. The node sends it only if the bot has such settings, or has had them.
const OpSettings = "settings"

// OpExplain asks a supervisor why the process of Child, which is a child of Copy, has just ended without a word. The
// answer has the same op and the same Child, and a Why if the process has lacked memory.
const OpExplain = "explain"

// OpOutput is the only message on a link at PathOutput after the welcome. The supervisor's has Lines. The node answers
// with an empty one when it has taken them.
const OpOutput = "output"

// OutputLine is a line that a copy has printed to its "stdout" or "stderr".
type OutputLine struct {
	Stream string `json:"stream"`
	Text   string `json:"text"`
}

// The values of Message.Op that an add-on sends.
const (
	// OpReady says that the library has received all guilds of Shards.
	OpReady = "ready"
	// OpDone says that the listeners of Events have finished.
	OpDone = "done"
	// OpError says that a listener of Event has failed. Why is its error.
	OpError = "error"
	// OpCaught says that a listener of Event has printed or logged an error, whose text is Why. The error is only
	// recorded, and changes nothing about the event.
	OpCaught = "caught"
	// OpBackground says that the program has survived an error outside of any event for SurvivalMS. Why is the error.
	// What is set if the error has ended a loop, a task or a thread, and names that as the subject of a sentence.
	OpBackground = "background"
	// OpBegan says that the listeners of Event are about to be called. It is sent only if the node has asked for it.
	OpBegan = "began"
	// OpFinal says that Event must not run again after a crash, because it has begun a conversation with a user,
	// or is ending the process. It is sent again whenever Works changes.
	OpFinal = "final"
	// OpKeyed says that a listener has asked for its event's key. It is sent once, before the listener gets the key.
	OpKeyed = "keyed"
	// OpQuit says that the program logs out on purpose, and that Events are finished. Event has caused the logout,
	// unless it is 0.
	OpQuit = "quit"
	// OpHazard says that the program has a periodic job or listens on a port, so that two copies would get in each
	// other's way. Why describes the job or the port. OpPause suspends both.
	OpHazard = "hazard"
	// OpIdle says that Events have no work left, not even work that their listeners haven't awaited. It is sent without
	// delay, and only if the node has asked for it.
	OpIdle = "idle"
	// OpUsed says that the program has begun to wait for a user, or has got a user's answer. A collector that no
	// listener awaits counts only if it outlasts its event. OpUsed is sent at most once a second.
	OpUsed = "used"
	// OpFinding says that the program keeps state which a second process wouldn't share. It is sent once for each Kind.
	OpFinding = "finding"
	// OpWrote says that the program keeps state in the file What, which is outside of its working directory.
	OpWrote = "wrote"
	// OpPrinted repeats Text, which a listener of Event has printed to Stream. Only a node that keeps output gets it.
	OpPrinted = "printed"
)

// The values of Message.Kind in an OpFinding. Each comment says what Message.What then names.
const (
	FindingStateFile = "state_file" // the absolute path of a file that the program has read, and then written
	FindingCache     = "cache"      // a package that keeps a database in memory, such as enmap
	FindingDatabase  = "database"   // a database that the program has opened: its address, its file or its package
	FindingPort      = "port"       // the number of a fixed port on which the program listens
)

// The values of Message.Op for a deploy in which the old copy and its successor overlap. They are used only on the link
// of an add-on that has set Process in its hello.
const (
	// OpPause, from the node, says that a successor is about to start. The add-on suspends the program's periodic jobs
	// and closes its ports.
	OpPause = "pause"
	// OpPaused is the add-on's answer to each OpPause.
	OpPaused = "paused"
	// OpResume, from the node, says that the successor has failed and ended. The add-on undoes the pause.
	OpResume = "resume"
	// OpLinger, from the node, says that the successor has taken over, so the pause is permanent. The old copy stays
	// only to finish its conversations with users.
	OpLinger = "linger"
	// OpOpen is the add-on's answer to OpLinger: Waits and Timers count what is still open. It is sent again whenever
	// they change, and then before any OpDone.
	OpOpen = "open"
)

// The values of Message.Op for the timers that events have set, such as one that deletes a closed ticket.
const (
	// OpDrain, from the node, says that the process is about to be stopped. Only an add-on with TellsTimers gets it.
	OpDrain = "drain"
	// OpTimers is the add-on's answer, which it repeats ten times a second. DueInMS is when the last of the timers is
	// due that finished events have left behind, or 0. Only the program's own timers count, and only within 10 s.
	OpTimers = "timers"
)

// BeatMS is the interval of OpBeat, in milliseconds.
const BeatMS = 200

// SurvivalMS is how long a program has to go on after an error for that error not to be the cause of its end.
const SurvivalMS = 1000

// Message is one line of a link. Each Op uses only some of the fields, and the comment on a field names those ops.
type Message struct {
	Op string `json:"op"`

	// Settings, in a supervisor's hello and in settings, say how its copies are to be run.
	Settings *Settings `json:"settings,omitempty"`

	// Copy, in start, stop and ended, is the copy's id. In the welcome of an add-on it is set if the process is a
	// child, and then has to go on with ChildKey. In data it is the other end.
	Copy uint64 `json:"copy,omitempty"`
	Key  string `json:"key,omitempty"`  // in start: the key with which the copy authenticates at this node
	Kill bool   `json:"kill,omitempty"` // in stop: end the processes at once
	// Child, in explain, is the id of a child.
	Child uint64 `json:"child,omitempty"`
	// Release, in start, is the number of the deployed version of the code to run. It is 0 for the code in the
	// supervisor's own folder.
	Release uint64 `json:"release,omitempty"`
	// Files, in start, are the paths that are replicated while the copy runs.
	Files []string `json:"files,omitempty"`
	// Part, in start, is set for the copy of a part, and in launch names the part that is asked for.
	Part *Part `json:"part,omitempty"`
	// Spreads, in start, means that a manager is to have the nodes start its children.
	Spreads bool `json:"spreads,omitempty"`
	// Replaces, in launch, restarts a part that runs already.
	Replaces bool `json:"replaces,omitempty"`
	// Peers are those of OpPeers, and Data the bytes of OpData.
	Peers     []Peer `json:"peers,omitempty"`
	CallsFail bool   `json:"calls_fail,omitempty"` // in peers
	Data      []byte `json:"data,omitempty"`
	// Exits, in final, means that the event ends the process with an error.
	Exits bool `json:"exits,omitempty"`
	// Works, in final, means that no listener awaits the user: one works beside a collector, or has its answer.
	Works bool `json:"works,omitempty"`
	// Why is a text for people. In stop it is the reason, if the stop wasn't planned. In ended it says how the copy has
	// ended, such as "exit status 1". In error, caught and final it is the error, and in hazard the job or the
	// port.
	Why string `json:"why,omitempty"`
	// ExitCode, in OpEnded, is the program's exit code, or -1 after a signal or a failed start.
	ExitCode *int `json:"exit_code,omitempty"`
	// Stack, in error, in caught and in a final with Exits, is the stack trace as the runtime prints it. In ended it is
	// the copy's last output, which may contain a stack trace.
	Stack string `json:"stack,omitempty"`
	// LastLines, in ended, are the last few lines that the copy had printed, to stdout or stderr, when it was told to
	// stop.
	LastLines string `json:"last_lines,omitempty"`
	// KeepsOutput, in start and in the welcome of an add-on, means that the node wants what the copy prints.
	KeepsOutput bool `json:"keeps_output,omitempty"`
	// Stream and Text, in printed, are "stdout" or "stderr", and whole lines that are joined by line feeds. Dropped is
	// above 0 if lines were left out.
	Stream  string `json:"stream,omitempty"`
	Text    string `json:"text,omitempty"`
	Dropped int    `json:"dropped,omitempty"`
	// Lines, in output, follow the Dropped lines. PID is the id of the copy's first process.
	Lines []OutputLine `json:"lines,omitempty"`
	PID   int          `json:"pid,omitempty"`

	// Fresh, in the node's beat, means that the node is in contact with its cluster. Otherwise the supervisor pauses
	// the copies.
	Fresh bool `json:"fresh,omitempty"`
	// LeadsAlone, in the node's beat, means that the node is its cluster's only voter. The supervisor in its process
	// then doesn't pause the copies when a beat is late.
	LeadsAlone bool `json:"leads_alone,omitempty"`
	// Usage, in the supervisor's beat, has the measurements since its previous beat, by copy.
	Usage map[uint64]Usage `json:"usage,omitempty"`

	// Library, in an add-on's hello, names the program's library, such as "discord.js 14.28.1".
	Library string `json:"library,omitempty"`
	// MaxMessages, in an add-on's hello, is how many messages the library caches, of all channels together. It is 0 if
	// there is no such limit, or the add-on doesn't know it.
	MaxMessages int `json:"max_messages,omitempty"`
	// Lacks, in an add-on's hello, names a hook that the add-on needs and hasn't found in the library. The add-on then
	// only points the library at the node, and reports nothing about events.
	Lacks string `json:"lacks,omitempty"`
	// Limits, in an add-on's hello, are the lesser hooks that the library lacks, each as "NAME, so WHAT IS LOST".
	Limits []string `json:"limits,omitempty"`
	// Confirms, in an add-on's hello, means that the add-on can send OpBegan and OpQuit. Both add-ons set it, and a
	// node of version 0.5 relies on that.
	Confirms bool `json:"confirms,omitempty"`
	// TellsTimers, in an add-on's hello, means that the add-on answers OpDrain. DueInMS belongs to that answer.
	TellsTimers bool  `json:"tells_timers,omitempty"`
	DueInMS     int64 `json:"due_in_ms,omitempty"`
	// Notes, in an add-on's hello, means that the add-on understands OpNote. Path belongs to that op.
	Notes bool   `json:"notes,omitempty"`
	Path  string `json:"path,omitempty"`
	// Standby, in start and in the welcome of an add-on, means that the copy is a standby: the add-on is to hold the
	// program's start-up work back until the copy becomes active. In ready it means that the add-on is doing so, and
	// that another ready follows when the program has loaded.
	Standby bool `json:"standby,omitempty"`
	// TimeoutMS, in the welcome of an add-on, is how long an event may run before the add-on reports it as finished
	// anyway.
	TimeoutMS int64 `json:"timeout_ms,omitempty"`
	// LoadTimeoutMS, in the welcome of an add-on, is Settings.LoadTimeoutMS. If it is 0, the add-on still watches the
	// program's start for ten seconds.
	LoadTimeoutMS int64 `json:"load_timeout_ms,omitempty"`

	// Shards, in ready, are the shards that are ready. In an add-on's hello they are set together with TotalShards, if
	// the process has only some of the program's shards, or is the child of a manager.
	Shards      []int `json:"shards,omitempty"`
	TotalShards int   `json:"total_shards,omitempty"`
	// Busy, in ready, means that the program is still loading. Another ready follows.
	Busy bool `json:"busy,omitempty"`

	// Kind and What, in finding, say which state the program keeps: see FindingStateFile and the constants after it.
	Kind string `json:"kind,omitempty"`
	What string `json:"what,omitempty"`
	// Process, in an add-on's hello, in its welcome and in hazard, tells a copy's processes and threads apart.
	Process string `json:"process,omitempty"`
	// Waits and Timers, in open, count what events have begun and is still pending: waits for a user, and timers.
	Waits  int `json:"waits,omitempty"`
	Timers int `json:"timers,omitempty"`

	Event  uint64   `json:"event,omitempty"`  // in error, began, final and quit: an event's position
	Events []uint64 `json:"events,omitempty"` // in done, idle and quit: the positions of events
	Began  []uint64 `json:"began,omitempty"`  // in done: the other events that have begun since the previous done

	// These three are in done, and count what has happened since the previous done.
	Failed   uint64 `json:"failed,omitempty"`    // listeners that have thrown an error
	Late     uint64 `json:"late,omitempty"`      // requests for an event that was finished already
	TimedOut uint64 `json:"timed_out,omitempty"` // events that were reported as finished because of TimeoutMS
}

// Usage is what all processes of a copy take together.
type Usage struct {
	Processes   int     `json:"processes"`
	MemoryBytes uint64  `json:"memory_bytes"`
	CPUPercent  float64 `json:"cpu_percent"` // of one core, since the previous measurement
	// HelperBytes is the part of MemoryBytes that helper processes have, which worker_max_memory doesn't count.
	HelperBytes uint64 `json:"helper_bytes,omitempty"`
}

// ExitedWithZero reports whether an OpEnded says that the program's exit code was 0.
func (m *Message) ExitedWithZero() bool {
	return m.ExitCode != nil && *m.ExitCode == 0
}

// The values of Settings.Reruns. They say which of a stopped copy's unfinished events run again in the next copy.
const (
	RerunsAuto   = "auto"   // as RerunsNever, but as RerunsCrash once the program has asked for an event's key
	RerunsCrash  = "crash"  // events that a crash has interrupted, unless they are final (see OpFinal)
	RerunsNever  = "never"  // only events whose listeners haven't been called yet
	RerunsAlways = "always" // also final events, and events that are still running after DrainTimeoutMS
)

// The values of Settings.Replay. They say for which of the events of a worker's absence its listeners are called.
// The others only update its cache.
const (
	ReplayCurrent = "current" // the interactions whose users still wait, and payments
	ReplayAll     = "all"
	ReplayNone    = "none" // as ReplayCurrent, but none from before the program's login
)

// Settings say how a supervisor's copies are run. The bot's configuration may override some: see SettingKeys.
type Settings struct {
	// Bot names the worker's bot. The node reads it only from the supervisor in its own process. Any other supervisor
	// has a client key, which determines the bot.
	Bot string `json:"bot,omitempty"`
	// Supervisor is a random id, which is the same on all links of one supervisor. Name tells people where the
	// supervisor runs.
	Supervisor uint64 `json:"supervisor"`
	Name       string `json:"name"`
	// Files, HasFiles, AcceptsDeploys and NeedsRelease are explained at fsm.WorkerSetup, where Files is called Paths.
	// The node reads them only from the supervisor in its own process.
	Files          []string `json:"files,omitempty"`
	HasFiles       bool     `json:"has_files,omitempty"`
	AcceptsDeploys bool     `json:"accepts_deploys,omitempty"`
	NeedsRelease   bool     `json:"needs_release,omitempty"`
	// NoFiles and PrivatePaths are explained at fsm.FileLimits, as Unable and Private.
	NoFiles      string   `json:"no_files,omitempty"`
	PrivatePaths []string `json:"private_paths,omitempty"`
	// RunsParts is always true. Only nodes of version 0.5 read it.
	RunsParts bool `json:"runs_parts,omitempty"`
	// Shards and TotalShards are set if the supervisor's environment gives the program only some shards.
	Shards      []int `json:"shards,omitempty"`
	TotalShards int   `json:"total_shards,omitempty"`
	// StartsAtOnce is how many processes may load their code at once while other parts serve; 0 for any number.
	StartsAtOnce int `json:"starts_at_once,omitempty"`
	// CanaryMS is how long one part runs a new release before the other parts follow.
	CanaryMS int64 `json:"canary_ms,omitempty"`
	// Standby asks for a second copy, which waits under another supervisor and takes over when the active copy fails.
	Standby bool `json:"standby,omitempty"`
	// StandbyStateless is the owner's assurance that a standby keeps no data in memory from a database that it has
	// opened. The status then doesn't warn of that database.
	StandbyStateless bool `json:"standby_stateless,omitempty"`
	// Exclusive is the setting worker_exclusive, which turns Overlap and Standby off. It isn't sent.
	Exclusive bool `json:"-"`
	// Overlap means that at a restart or a deploy the new copy starts and serves before the old copy has ended.
	Overlap bool `json:"overlap,omitempty"`
	// Reruns says which unfinished events run again. If it is empty or unknown to the node, RerunsCrash applies.
	Reruns string `json:"reruns,omitempty"`
	// MatchByOrder applies when an event runs again: its requests get the answers that are remembered from the earlier
	// run in their order, whatever they contain. Otherwise requests are matched by their content.
	MatchByOrder bool `json:"match_by_order,omitempty"`
	// KeepFinal makes the node report a final event (see OpFinal) as finished only when the event or its copy ends, and
	// not at once. `botnode dev` sets it, because its prompt waits until the event is finished.
	KeepFinal bool `json:"keep_final,omitempty"`
	// Defer makes the nodes defer the interactions that the program doesn't answer in time.
	Defer bool `json:"defer,omitempty"`
	// LingerMS is how long a replaced copy may stay to finish its conversations with users, and VoiceLingerMS how long
	// it may stay for its voice connections. If LingerMS is 0, the copy stays for neither.
	LingerMS      int64 `json:"linger_ms,omitempty"`
	VoiceLingerMS int64 `json:"voice_linger_ms,omitempty"`
	// StartTimeoutMS is how long a copy may take to get ready.
	StartTimeoutMS int64 `json:"start_timeout_ms"`
	// LoadTimeoutMS is how long events wait for a copy that has logged in and is still loading its data. With 0 they
	// don't wait.
	LoadTimeoutMS int64 `json:"load_timeout_ms,omitempty"`
	// Pace makes the node deliver the events of a backlog with pauses between them, and not all at once.
	Pace bool `json:"pace,omitempty"`
	// RestartBlocked has a program whose event loop stays blocked restarted, even if nothing else can serve.
	RestartBlocked bool `json:"restart_blocked,omitempty"`
	// Replay says which events of a backlog run. If it is empty or unknown to the node, ReplayAll applies.
	Replay string `json:"replay,omitempty"`
	// QuietTimeoutMS is how long a deploy waits for a moment in which nobody uses the bot, unless the deploy names
	// another time. With 0 it doesn't wait.
	QuietTimeoutMS int64 `json:"quiet_timeout_ms,omitempty"`
	// EventTimeoutMS is how long an event may run before it counts as finished anyway.
	EventTimeoutMS int64 `json:"event_timeout_ms"`
	// DrainTimeoutMS is how long a replaced copy may take to finish its events.
	DrainTimeoutMS int64 `json:"drain_timeout_ms"`
}
