package setup

import (
	"context"
	"time"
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
