package api

// WorkerHome says on which node a worker should run, and why it doesn't.
type WorkerHome struct {
	// Nodes are the home nodes: those that the placement prefers most. Failback means that the worker returns there by
	// itself, because of the setting failback or because of Need.
	Nodes    []string `json:"nodes,omitempty"`
	Failback bool     `json:"failback,omitempty"`
	// Need says why a worker that is away needs its home node, or is "" if no need is known.
	Need string `json:"need,omitempty"`
	// IsReturning means that a fail-back has begun, and may be waiting for a quiet moment.
	IsReturning bool `json:"is_returning,omitempty"`
	// ReturnWaitMS is the longest time for which a home node has to be fit before a fail-back begins. Unfit says why a
	// home node that is up isn't fit, or is "".
	ReturnWaitMS int64  `json:"return_wait_ms,omitempty"`
	Unfit        string `json:"unfit,omitempty"`
	// Pin is the node of `botnode takeover`, or "".
	Pin string `json:"pin,omitempty"`
	// FailedMoves says, by node, how the program has failed to start after a move to that node.
	FailedMoves map[string]string `json:"failed_moves,omitempty"`
	// Port is the first fixed port on which the active copy listens, or 0. PortNode is the node on which the worker
	// had a port before it moved, or "".
	Port     uint64 `json:"port,omitempty"`
	PortNode string `json:"port_node,omitempty"`
}
