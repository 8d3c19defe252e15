package cli

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/inspect"
	"github.com/botnode/botnode/internal/operator/errs"
)

func TestDoctorCallsTheBotByItsNameAtDiscord(t *testing.T) {
	mux := http.NewServeMux()
	mux.Handle("/", answering(nil))
	mux.Handle("/v1/status", answering(api.Status{
		Schema: 1, ID: "joe",
		Bots:     []api.Bot{{Name: input.DefaultBot, UserName: "Dice", Worker: &api.Worker{State: api.WorkerStopped}}},
		Problems: []api.Problem{{Code: "backlog_full", Message: "bot default has stopped reading"}},
		Notes:    []api.Problem{{Code: "recent_gap", Message: "bot default has missed events"}},
	}))
	_, out, _ := runAgainst(t, mux, "", "doctor")
	if strings.Contains(out, "bot default") || strings.Count(out, "bot Dice") != 3 {
		t.Errorf("doctor says\n%s", out)
	}
}

func TestDoctorAsJSON(t *testing.T) {
	serve := func(problems ...api.Problem) http.Handler {
		mux := http.NewServeMux()
		mux.Handle("/", answering(nil))
		mux.Handle("/v1/status", answering(api.Status{Schema: 1, ID: "joe", Problems: problems}))
		return mux
	}
	for want, node := range map[int]http.Handler{
		errs.ExitDone:    serve(),
		errs.ExitFailed:  serve(api.Problem{Code: "node_down", Message: "mike is down", Hint: "start it"}),
		errs.ExitUnknown: nil,
	} {
		plain, _, _ := runAgainst(t, node, "", "doctor")
		code, out, _ := runAgainst(t, node, "", "doctor", "--json")
		var r inspect.DoctorReport
		if err := json.Unmarshal([]byte(out), &r); err != nil || code != want || plain != want {
			t.Fatalf("exit codes %d and %d, want %d; %v: %s", plain, code, want, err, out)
		}
		if len(r.Checks) == 0 || r.Checks[0].Name != "reachable" || r.Checks[0].OK == (want == errs.ExitUnknown) {
			t.Errorf("the first check doesn't say whether the node is reachable: %s", out)
		}
		failed := slices.Contains(r.Checks, inspect.DoctorCheck{Name: "node_down", Message: "mike is down", Hint: "start it"})
		if r.OK != (want == errs.ExitDone) || failed != (want == errs.ExitFailed) ||
			(r.Error != "") != (want == errs.ExitUnknown) {
			t.Errorf("exit code %d: %s", code, out)
		}
	}
}
