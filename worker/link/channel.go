package link

import "strconv"

// Part names some of a program's shards, and says how the process for them is started.
type Part struct {
	Shards []int `json:"shards"`
	Total  int   `json:"total"`
	// Number and Count, in start, are set for the ranges of the setting worker_parts: the part is the one with that
	// number, counted from 0, of so many.
	Number int `json:"number,omitempty"`
	Count  int `json:"count,omitempty"`
	// Launch is the JSON of a Launch if a manager has asked for the process, and otherwise "".
	Launch string `json:"launch,omitempty"`
}

// Launch is how a manager's child is started. All its texts may contain LaunchDir and LaunchKey.
type Launch struct {
	Command []string `json:"command"`
	Dir     string   `json:"dir"`
	// Env has the variables that the manager's supervisor didn't set, as NAME=value.
	Env []string `json:"env"`
}

// The placeholders in a Launch, for what differs from copy to copy: its folder and its key.
const (
	LaunchDir = "{botnode:dir}"
	LaunchKey = "{botnode:key}"
)

// The environment variables that a supervisor sets for a spread manager, and for its children.
const (
	// EnvDir is the manager's folder. EnvGiven has a short hash of each variable that the supervisor has set, by which
	// the add-on finds those that a launcher or the manager has added.
	EnvDir   = "BOTNODE_WORKER_DIR"
	EnvGiven = "BOTNODE_WORKER_GIVEN"
	// EnvChild tells the add-on to give the process a channel to its manager.
	EnvChild = "BOTNODE_WORKER_CHILD"
)

// The values of Message.Op on a link at PathChannel, after the hello, which gets no welcome.
const (
	// OpLaunch, from a manager, asks for the process of Part, or for its end if Part.Launch is "".
	OpLaunch = "launch"
	// OpPeers, from the node, lists the copies that the process can send data to: for a manager its children, and for a
	// child its manager. It is sent again when the list changes. A manager gets the first one when it is active.
	// CallsFail tells a child that the bot is ending, and that the manager or another child is gone already.
	OpPeers = "peers"
	// OpData, in both directions, has the next bytes of the stream between the process and the copy with the id Copy.
	// While both copies last, each byte arrives once, and in order.
	OpData = "data"
)

// Peer is a copy at the other end of a channel. A manager has no Shards and no Total.
type Peer struct {
	Copy   uint64 `json:"copy"`
	Shards []int  `json:"shards,omitempty"`
	Total  int    `json:"total,omitempty"`
}

// ChildKey returns the key of a child. It begins with the parent's key, so whatever hides that key hides this one too.
func ChildKey(parentKey string, child uint64) string {
	return parentKey + "-" + strconv.FormatUint(child, 10)
}
