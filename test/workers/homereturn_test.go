//go:build workers && linux

package workers

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// failbackAfter is shorter than the default, so that a test sees several chances of a return pass.
const failbackAfter = time.Second

// newRunAway returns a bot with the placement of `botnode setup`, which has failed over from its home, joe.
func newRunAway(t *testing.T, k kind, command []string) *botRun {
	k.flags = []string{"--failback-after", failbackAfter.String()}
	x := newBotRun(t, k, command, byNodeLoss, true)
	x.OK("joe", "config", "set", "placement=prefer:joe") // this moves a bot that has first started elsewhere
	x.node.awaitWorker("the bot is at home", func(w api.Worker) bool { return w.Node == "joe" })
	x.await("ready", len(x.records("started")))
	starts := len(x.records("started"))
	x.node.kill("joe")
	x.await("ready", starts+1)
	x.ping("away")
	return x
}

// bringHomeBack returns when joe could run the bot.
func (x *botRun) bringHomeBack() {
	x.T.Helper()
	x.node.launch("joe")
	x.node.awaitWorker("the home offers to run the bot", func(w api.Worker) bool {
		return slices.ContainsFunc(w.Copies, func(c api.WorkerCopy) bool { return c.Node == "joe" })
	})
}

// playWhile has the bot wait in its memory for a user's answer, and counts its further starts and the lost answer.
func playWhile(x *botRun, meanwhile func()) int {
	starts := len(x.records("started"))
	x.write("!form")
	x.await("waits", 1)
	meanwhile()
	for begun, i := time.Now(), 0; time.Since(begun) < 8*failbackAfter; i++ {
		x.ping(fmt.Sprintf("round%d.", i))
	}
	x.write("Ann")
	x.ping("last")
	return len(x.records("started")) - starts + 1 - len(x.records("name=Ann"))
}

func TestReturnOfTheHomeRestartsNothing(t *testing.T) {
	t.Parallel()
	useRateLimits(t)
	inEachLibrary(t, func(t *testing.T, command []string) {
		t.Parallel()
		command = withProgram(command, "kinds")
		k := kind{name: "form"}
		plain := playWhile(newBotRun(t, k, command, "none", false), func() {})
		x := newRunAway(t, k, command)
		// Otherwise a return would only be put off, for as long as the bot waits for the answer.
		x.OK("mike", "config", "set", "worker_quiet_timeout=0s")
		wantNoWorse(t, "restarts and lost answers", plain, playWhile(x, x.bringHomeBack))

		starts := len(x.records("started"))
		x.OK("mike", "restart", "--now")
		x.node.awaitWorker("the restart has brought it home", func(w api.Worker) bool { return w.Node == "joe" })
		x.ping("home")
		if n := len(x.records("started")) - starts; n != 1 {
			t.Errorf("the return has taken %d starts", n)
		}
	})
}

func TestBotWithAPortReturnsToItsHome(t *testing.T) {
	t.Parallel()
	useRateLimits(t)
	inEachLibrary(t, func(t *testing.T, command []string) {
		t.Parallel()
		x := newRunAway(t, kind{name: "port"}, withProgram(command, "kinds"))
		x.bringHomeBack()
		wait.For(t, "the port is open at home", func() error {
			conn, err := x.System.Dial(t.Context(), x.Nodes["joe"].Machine, "127.0.0.1:8080")
			if err != nil {
				return err
			}
			return conn.Close()
		})
	})
}
