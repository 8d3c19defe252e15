// Package node puts a process together: the one package that knows all the
// others. It opens what a node needs, wires it and runs it. At the end it closes
// each part before those that the part uses.
//
//	       admin API, proxy
//	             |
//	shard.Manager --- fsm.Machine --- consensus.Raft --- log on disk
//	  |      |                             |
//	gateway  handlers, rest            transport (one port) --- membership
//
// It holds no rules: who may do what is decided in packages shard/protocol (ownership), membership
// (joining) and fsm (what a command does). The subpackages are the self-contained parts of a node. None
// of them knows the Node: open.go, membership.go and reports.go hand each one the parts or functions that
// it needs.
package node
