package start

import (
	"errors"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/storage/datakey"
)

// TestKeyErrorsAreNoDamage: they have a code of their own, and an exit code that stops a supervisor's restarts.
func TestKeyErrorsAreNoDamage(t *testing.T) {
	for _, cause := range []error{datakey.ErrNeeded, datakey.ErrWrong, datakey.ErrLost} {
		core, logs := observer.New(zap.WarnLevel)
		_, usage := errors.AsType[*terminal.UsageError](classify(explainDataDir(zap.New(core), cause)))
		if !usage || logs.FilterField(zap.String("code", "data_key_refused")).Len() != 1 {
			t.Errorf("%v: a usage error: %v, logged %v", cause, usage, logs.All())
		}
	}
}
