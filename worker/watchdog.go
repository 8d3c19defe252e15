package worker

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"time"
)

// watchdogScript reads lines with the ids that kill takes. When no line has come for $0 seconds, it pauses the last
// line's processes, and prints a line. If its input ends then, nobody is left to resume them, so it kills them.
// A shell whose read has no timeout, such as dash, exits at once.
const watchdogScript = `trap '' PIPE
echo | read -r -t "$0" _ || exit
while read -r line; do
	ids=$line
	while read -r -t "$0" line; do ids=$line; done
	[ -z "$ids" ] || { kill -s STOP -- $ids; echo; }
done
[ -z "$ids" ] || kill -s KILL -- $ids`

// watchdog pauses copies while the supervisor's own process stands still, as after Ctrl-Z or in a debugger. Another
// node takes over then, and the bot's jobs would run twice. It is a shell, since that costs next to no memory.
type watchdog struct {
	shell *exec.Cmd
	input *os.File
	acted chan<- struct{}
}

// startWatchdog starts a watchdog that waits this long for each call of feed but the first. After it has paused
// processes, it puts an element into acted. Only the supervisor resumes them.
func startWatchdog(timeout time.Duration, acted chan<- struct{}) (*watchdog, error) {
	name, err := exec.LookPath("bash")
	if err != nil {
		name = "/bin/sh" // BusyBox's will do
	}
	theirs, input, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer func() { _ = theirs.Close() }() // the shell has its own descriptor
	seconds := strconv.Itoa(int(timeout / time.Second))
	w := &watchdog{shell: exec.Command(name, "-c", watchdogScript, seconds), input: input, acted: acted}
	w.shell.Dir = "/"
	w.shell.Env = []string{}
	w.shell.Stdin = theirs
	w.shell.Stdout = w
	w.shell.SysProcAttr = ownSession() // Ctrl-Z must not reach it
	if err := w.shell.Start(); err != nil {
		_ = input.Close()
		return nil, err
	}
	return w, nil
}

// Write takes the shell's output.
func (w *watchdog) Write(b []byte) (int, error) {
	select {
	case w.acted <- struct{}{}:
	default:
	}
	return len(b), nil
}

// feed tells the watchdog that the supervisor runs, and which processes to pause if it doesn't any more. A negative id
// is that of a group.
func (w *watchdog) feed(ids []int) error {
	var line []byte
	for _, id := range ids {
		line = fmt.Append(line, " ", strconv.Itoa(id))
	}
	_ = w.input.SetWriteDeadline(time.Now().Add(time.Second)) // the pipe is full only if the shell itself was paused
	_, err := w.input.Write(append(line, '\n'))
	return err
}

// close ends the shell, and leaves the processes as they are.
func (w *watchdog) close() {
	_ = w.shell.Process.Kill() // fails if it has ended
	_ = w.shell.Wait()
	_ = w.input.Close()
}
