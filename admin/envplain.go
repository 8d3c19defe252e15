package admin

import (
	"fmt"
	"slices"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/internal/operator/errs"
)

// mark changes which names are plain. Its route needs the admin right, which can read all values from a backup anyway.
// The deploy right can read them only where the nodes accept deploys.
func (r envRoutes) mark(q *request) (err error) {
	var body api.EnvMarks
	if err := q.body(&body); err != nil {
		return err
	}
	if err := checkMarks(&body); err != nil {
		return err
	}
	cmd := new(fsm.SetPlainNames)
	cmd.Bot, err = q.viewCommitted(func(b *fsm.Bot) error {
		for _, name := range body.Hide {
			if !slices.Contains(b.Env.Plain, name) {
				return errs.WithHint(fmt.Errorf("%w: the plain name %s", errs.ErrNotFound, name),
					"`botnode env list` shows which names are plain; all others are hidden")
			}
		}
		cmd.Rev = b.Env.Rev
		cmd.Names = slices.DeleteFunc(slices.Concat(b.Env.Plain, body.Plain), func(name string) bool {
			return slices.Contains(body.Hide, name)
		})
		return nil
	})
	if err != nil {
		return err
	}
	ctx, cancel := q.command()
	defer cancel()
	if _, err := q.state.Command(ctx, cmd); err != nil {
		return err
	}
	r.log.Info("plain names changed by an operator", zap.String("bot", cmd.Bot),
		zap.Strings("plain", body.Plain), zap.Strings("hide", body.Hide), zap.String("by", q.sender()))
	return r.list(q)
}

func checkMarks(body *api.EnvMarks) error {
	names := slices.Concat(body.Plain, body.Hide)
	if len(names) == 0 {
		return fmt.Errorf("%w: the body must have plain or hide", errs.ErrBadRequest)
	}
	for _, name := range names {
		if err := fsm.CheckEnvName(name); err != nil {
			return fmt.Errorf("%w: %w", errs.ErrBadRequest, err)
		}
	}
	for _, name := range body.Hide {
		if redact.IsPlain(name, nil) {
			return fmt.Errorf("%w: the value of %s is never hidden", errs.ErrRefused, name)
		}
	}
	return nil
}
