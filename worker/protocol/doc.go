// Package protocol (not public API) makes a node's decisions about workers, and about clients of the proxy that catch
// up: when a copy is offered, started and stopped, which events it gets, and what the cluster is told about it.
// docs/design/workers.md gives the reasons, and docs/ARCHITECTURE.md has the glossary.
//
// The package reads no clock and does no I/O, and nothing in it is safe for concurrent use. The caller reports what has
// happened by calling a method (an input), Host.Step decides, and Host.Actions returns what the caller has to do.
// worker/controller is that caller in a node, and test/model in the simulation.
//
// # Copies
//
// A copy is one run of a program. There are two kinds. A WorkerCopy is started and stopped by a Supervisor, and usually
// has botnode's add-on in its library. A ClientCopy is a client that has connected with a key of its own. Each copy is
// made of components. A component owns its state, and the decisions about that state.
//
// Both kinds have these components:
//
//	status       what the replicated state says: starting -> ready -> active -> draining
//	connections  the gateway connections, one Stream for each shard
//	cursor       the position in the journal: unset -> awaiting its shards -> following
//	openEvents   the events that are not finished: held -> running -> finished
//	reports      what the cluster has yet to be told
//	shutdown     serving -> halted -> ... -> over, and why the copy stops
//
// A WorkerCopy takes the inputs, and leaves most decisions to three components:
//
//	delivery         which events the copy gets, and when
//	  queue          the slash commands that wait, and that later events pass
//	  pace           how far apart the events of a backlog begin
//	  allowance      which events the cluster has allowed the copy to begin
//	interactionRuns  the interactions that the copy runs
//	  awaited        those whose users wait for the copy's answer
//	  menus          the messages with components that the copy has written
//	lifecycle        the program, from its start to its end
//	  processes      started -> in contact -> ended
//	  startup        the time until the copy takes over
//	  login          logged in <-> logged out
//	  probe          whether the program's event loop is blocked
//	  draining       what a copy that is being replaced still waits for
//	  verdict        what the cluster is told about the copy's end
//
// Its other components are these:
//
//	addons       the links to the add-ons, and whether they report on events
//	ownChanges   the responses that wait until the program has read the events of its own changes
//	absence      which events came while the bot was away, and only update the cache
//	requests     whether the program is making requests
//	voiceJoins   the voice channels that the copy has joined, or has claimed from an earlier copy
//	quietWait    a restart's wait for a quiet moment
//	autoRestart  whether the copy's memory or a schedule calls for a restart
//	findings     what the add-ons have seen that the status should warn of
//	trial        whether the copy's release may still be rolled back
//	canary       whether the users of the copy's release have trouble that those of the old one haven't
//	family       the parent of a process that the program has started for some shards, or a parent's children
//	handover     only with an overlap: whether jobs and ports are paused for a successor
//	lingering    only with an overlap: not lingering -> lingers -> has lingered
//
// Two more, drain and rerunPolicy, keep no state. They are made from the others when a decision needs them.
//
// A consumer is a reader of a bot's events, whose progress the replicated state keeps. A process that has only some of
// the program's shards is the copy of a separate consumer, with its own position in the journal. The manual and
// docs/design/parts.md call such a consumer a part of the worker.
package protocol
