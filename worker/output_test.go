//go:build unix

package worker

import (
	"os/exec"
	"sync/atomic"
	"testing"
	"time"
)

func TestLastLinesAreReadEvenIfTheyAreTakenSlowly(t *testing.T) {
	const within = 100 * time.Millisecond
	cmd := exec.CommandContext(t.Context(), "seq", "2000")
	o, err := newOutput(cmd, "the-key", func(text string) string { return text })
	if err == nil {
		err = cmd.Run()
	}
	if err != nil {
		t.Fatal(err)
	}
	var last atomic.Value
	hasBegun, mayGoOn := make(chan struct{}), make(chan struct{})
	o.read(cmd.Process.Pid, func(l Line) {
		if l.Text == "1" {
			close(hasBegun)
			<-mayGoOn
		}
		last.Store(l.Text)
	})
	<-hasBegun
	time.AfterFunc(3*within, func() { close(mayGoOn) })
	o.finish(within, time.Minute)
	if got := last.Load(); got != "2000" {
		t.Errorf("the last line is %v", got)
	}
}
