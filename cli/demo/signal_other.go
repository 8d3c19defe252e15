//go:build !unix

package demo

import "os"

// endSignals end the demo cleanly.
var endSignals = []os.Signal{os.Interrupt}
