package cli

import (
	"os"
)

// noSignals is a host whose commands get no signal.
type noSignals struct{ Host }

func (noSignals) Signals() <-chan os.Signal { return nil }
