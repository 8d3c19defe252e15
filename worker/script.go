package worker

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
)

// ScriptError is the error of RunScript for a script that has ended without success.
type ScriptError struct {
	// Code is the script's exit code, or -1 if it has none, as after a signal.
	Code int
	// Why says in words how the script has ended, with the lines of its output that name the error.
	Why string
	// Explained means that Why has the cause and its cure in place of those lines, which would mislead.
	Explained bool
}

// Error implements error.
func (e *ScriptError) Error() string { return e.Why }

// RunScript runs a shell command, such as the install of a release, and waits for its end. The command gets the same
// environment as the worker's program, but without a key for the node and without an add-on. Its processes are killed
// when ctx ends, and none of them outlives the command or this process. Of the options, only Environment, Output and
// Hide are read.
func RunScript(ctx context.Context, o Options, at *Place, script string) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	o.fill()
	var printed errorFinder
	show := o.Output
	o.Output = func(l Line) {
		printed.add(l)
		show(l)
	}
	p := (&Supervisor{o: o, log: o.Logger}).newProcess()
	defer p.kill()
	cmd := exec.Command("/bin/sh", "-c", script)
	cmd.Env = o.Environment.inherited("")
	at.enter(cmd, &o.Environment)
	var err error
	if p.program, err = launchCommand(cmd, &o, at, ""); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, p.kill)()
	why := p.wait()
	switch {
	case p.exitCode == 0:
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case p.exitCode < 0:
		return &ScriptError{Code: p.exitCode, Why: why}
	}
	fault := scriptFault(cmd)
	why = fmt.Sprintf("exit status %d", p.exitCode)
	if cause := cmp.Or(fault, printed.cause()); cause != "" {
		why += ": " + cause
	}
	return &ScriptError{Code: p.exitCode, Why: why, Explained: fault != ""}
}
