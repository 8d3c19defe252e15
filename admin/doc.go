// Package admin is a node's HTTP API under /v1, the typed client that the command line uses, and
// the types that both share.
//
// Its handlers read the cluster's state and propose commands through the node's replica. For what
// only the node can do, such as joining, they call the interfaces in Backend. A secret is shown
// once, when it is created. Only the key for backups can be read again.
package admin
