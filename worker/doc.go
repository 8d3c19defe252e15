// Package worker (not public API) is the supervisor: it runs copies of a program when a node tells it to, and reports
// their ends. It decides nothing: worker/controller has copies started and restarted (docs/design/workers.md).
//
// A copy is a process group. It is paused while its node is out of contact, and it outlives neither its link nor the
// supervisor's process. On Linux a process that leaves the group is paused and ended with its copy. Elsewhere, and
// when the supervisor is killed, only its add-on ends it.
package worker
