package worker

import (
	"context"
	"errors"
	"os/exec"
)

// RunScript runs a shell command, such as an install. It has a copy's environment without a key or an add-on, and its
// processes end as a copy's do, or with ctx. Of the options, Environment, Output and Hide are read.
func RunScript(ctx context.Context, o Options, at *Place, script string) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	o.fill()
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
	switch why := p.wait(); {
	case p.byItself:
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	default:
		return errors.New(why)
	}
}
