// Package setup (not public API) is `botnode setup`: it brings a bot from its folder to a cluster, over ssh.
//
// A run has four parts. It looks at the hosts, the cluster and the folder, and changes nothing (look.go). It computes
// a plan from what it has found, by a pure function (plan.go). It shows the plan and asks. Then it takes the plan's
// steps (steps.go).
//
// No run remembers how far it got. The next run looks again, and plans what is still missing. So each step either
// takes effect at once, or is safe to repeat (docs/design/setup.md).
//
// A bot of the Go framework is its nodes' binary. So its deploys replace nodes too, and are in this package (gobot.go).
package setup
