package protocol

import (
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
)

// The process of a start that was called off may yet open the port that the next one needs.
func TestStartWaitsForTheEndOfOneThatWasCalledOff(t *testing.T) {
	r := newRig()
	serving := r.serve()
	r.apply(&fsm.RestartConsumer{ConsumerRef: serving.Ref, Version: 1})
	r.runReading(serving, time.Second)
	calledOff := r.started[1]
	r.apply(&fsm.RestartConsumer{ConsumerRef: serving.Ref, Version: 2})
	r.runReading(serving, time.Second)
	startsBeforeItsEnd := len(r.started)
	r.exit(calledOff)
	r.runReading(serving, time.Second)
	if startsBeforeItsEnd != 2 || len(r.started) != 3 {
		t.Errorf("%d copies were started before its end, and %d after it", startsBeforeItsEnd, len(r.started))
	}
}
