package deployphase

import (
	"fmt"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
)

// CheckWithoutMigration returns the refusal of a deploy that says nothing about a migration, or nil. If the migration
// of the newest release hasn't succeeded, for whatever reason, the next release probably needs it too.
func CheckWithoutMigration(newest api.Release) error {
	if newest.Migration != api.MigrationDue {
		return nil
	}
	what := "hasn't run"
	hint := "run `botnode deploy` with --migrate COMMAND again, or with --migrate '' to deploy without one"
	switch {
	case newest.State == api.ReleaseStarting && newest.MigrationNode != "":
		return fmt.Errorf("%w: the migration of another deploy is running; wait, or end it with `botnode rollback`",
			errs.ErrRefused)
	case newest.State == api.ReleaseStarting:
		hint = "that deploy goes on, and `botnode restart --now` ends its wait for a quiet moment. " +
			"To replace it, " + hint
	case newest.State == api.ReleaseInstalling:
		hint = "that deploy goes on. To replace it, " + hint
	case newest.State == api.ReleaseMigrationFailed:
		what = "has failed"
	case newest.MigrationNode != "":
		what = "was cancelled"
	}
	return errs.WithHint(fmt.Errorf("%w: nothing was deployed, because the migration of release %d %s, "+
		"and the code may need it", errs.ErrRefused, newest.Number, what), hint)
}
