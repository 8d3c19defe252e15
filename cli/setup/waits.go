package setup

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
)

// quietWait is how long a wait may last before the user is told its reason, and the least time between two reasons.
const quietWait = 10 * time.Second

type waitTellerKey struct{}

// tellingOfWaits returns a context in which try prints why it still waits.
func (r *run) tellingOfWaits(ctx context.Context) context.Context {
	return context.WithValue(ctx, waitTellerKey{}, func(reason string) { r.printf("  waiting: %s\n", reason) })
}

// waitTeller returns a function that takes the errors of one wait, and prints those that the user doesn't know yet.
func waitTeller(ctx context.Context) func(error) {
	tell, _ := ctx.Value(waitTellerKey{}).(func(string))
	quietSince := time.Now()
	told := ""
	return func(err error) {
		if tell == nil || err == nil || err.Error() == told || time.Since(quietSince) < quietWait {
			return
		}
		told = err.Error()
		quietSince = time.Now()
		tell(told)
	}
}

// withCauses adds to the error of a wait what the status complains of. A cluster that is being set up lacks voters.
func withCauses(err error, st *api.Status) error {
	var causes []string
	for _, p := range st.Problems {
		if p.Code != "few_voters" && p.Code != "rules_held" {
			causes = append(causes, p.Message+" ("+p.Hint+")")
		}
	}
	if err == nil || len(causes) == 0 {
		return err
	}
	return fmt.Errorf("%w; the status says: %s", err, strings.Join(causes, "; "))
}

// askForCauses is withCauses for a wait that hasn't read the status.
func askForCauses(ctx context.Context, client *api.Client, err error) error {
	st, _ := client.Status(ctx, false) // without it, err is all that is known
	return withCauses(err, &st)
}
