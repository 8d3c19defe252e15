// Package deploy (not public API) gives the program the systemd files of its packages, so that `botnode setup`
// installs the same ones.
package deploy

import _ "embed" // for the files below

// Service is botnode's systemd unit.
//
//go:embed systemd/botnode.service
var Service string

// WorkerDropIn is the drop-in with which that unit runs a worker.
//
//go:embed systemd/worker.conf
var WorkerDropIn string
