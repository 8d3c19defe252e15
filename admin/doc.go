// Package admin is the server of a node's HTTP API under /v1. The client, its types and its errors are in package
// [github.com/botnode/botnode/admin/api].
//
// Its handlers read the cluster's state and propose commands through the node's replica. For what
// only the node can do, such as joining, they call the interfaces in Backend. A secret is shown
// once, when it is created. Only the key for backups can be read again.
package admin
