//go:build workers && linux

package workers

import (
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// requestKind is a command of testdata/failing.js and failing.py, and the simulator's bucket for its request.
type requestKind struct{ command, bucket string }

var requestKinds = []requestKind{
	{"read", "channels.get"},
	{"send", "messages.create"},
	{"upload", "messages.create"},
	{"edit", "messages.edit"},
	{"react", "reactions.modify"},
	{"role", "roles.create"},
	{"reply", "interactions.callback"},
	{"edit-reply", "webhooks.edit"},
	{"follow-up", "webhooks.execute"},
}

// requestFailure is a way in which Discord fails.
type requestFailure struct {
	name  string
	fault sim.Fault
	short string // the commands that meet it in the short form
	only  string // the commands that meet it in the long form; "" for all
}

var requestFailures = []requestFailure{
	{name: "500", fault: sim.Fault{Kind: "rest_error", Status: 500}},
	{name: "502", fault: sim.Fault{Kind: "rest_error", Status: 502}},
	{name: "503", fault: sim.Fault{Kind: "rest_error", Status: 503}, short: "edit edit-reply follow-up"},
	{name: "502 after the effect", fault: sim.Fault{Kind: "rest_error", After: true}, short: "send reply"},
	// discord.py takes 25 s to give up.
	{name: "502 for ever", fault: sim.Fault{Kind: "rest_error", Count: 100}, short: "read", only: "read edit-reply"},
	{name: "400", fault: sim.Fault{Kind: "rest_error", Status: 400}},
	{name: "403", fault: sim.Fault{Kind: "rest_error", Status: 403}},
	{name: "404", fault: sim.Fault{Kind: "rest_error", Status: 404}},
	{name: "a cut", fault: sim.Fault{Kind: "rest_cut"}},
	{name: "a cut after the effect", fault: sim.Fault{Kind: "rest_cut", After: true}, short: "follow-up"},
	// discord.js repeats the request after 15 s. failing.py gives it up after 10 s.
	{name: "no answer", fault: sim.Fault{Kind: "rest_hang"}, only: "send role follow-up"},
	{name: "ten rate limits", fault: sim.Fault{Kind: "rest_429", Count: 10}, only: "read send"},
	{name: "a rate limit", fault: sim.Fault{Kind: "rest_429"}},
	{name: "a shared rate limit", fault: sim.Fault{Kind: "rest_429", Scope: "shared"}},
	{name: "the global rate limit", fault: sim.Fault{Kind: "rest_429", Scope: "global"}},
	// An upload has the route of "send", whose ban would still be in force.
	{
		name: "a ban", fault: sim.Fault{Kind: "rest_429", Scope: "ban", MS: 1000},
		only: "read send edit react role reply edit-reply follow-up",
	},
}

// meets reports whether this form of the test has a kind of request meet the failure.
func (f requestFailure) meets(k requestKind) bool {
	if testing.Short() {
		return slices.Contains(strings.Fields(f.short), k.command)
	}
	return f.only == "" || slices.Contains(strings.Fields(f.only), k.command)
}

// requestResult is what has become of a request that has met a failure.
type requestResult struct {
	succeeded bool
	outcome   string // as the bot has recorded it
	tries     int    // the requests that Discord has answered
	shown     int    // the messages that users have got

	firstRequest int // the index in the ledger from which the command's requests begin
}

// failRequest has a bot make a request that meets a failure.
func (x *botRun) failRequest(k requestKind, fault sim.Fault) (r requestResult) {
	x.T.Helper()
	ledger := x.Sim.Ledger()
	r.firstRequest = len(ledger.Requests())
	outcomes := len(x.records("outcome"))
	fault.Bucket = k.bucket
	x.Inject(fault)
	defer x.Inject(sim.Fault{Kind: "clear"})
	in, err := x.Sim.Interact(sim.Interact{Channel: x.channels[0], Name: k.command})
	x.Must(err)
	x.await("outcome", outcomes+1)

	r.outcome = x.records("outcome")[outcomes].text
	r.succeeded = strings.Contains(r.outcome, "succeeded")
	for _, request := range ledger.RequestsFrom(r.firstRequest) {
		if request.Bucket == k.bucket {
			r.tries++
		}
	}
	r.shown = len(x.Visible(in.ID.String()))
	return r
}

// awaitWithdrawal waits until the node has deferred a command that is unanswered, and has withdrawn the deferral.
// These requests would otherwise meet the failure that is meant for a later command.
func (x *botRun) awaitWithdrawal(firstRequest int) {
	x.T.Helper()
	wait.Until(x.T, "the node has withdrawn its deferral", func() bool {
		return slices.ContainsFunc(x.Sim.Ledger().RequestsFrom(firstRequest), func(r sim.Request) bool {
			cameTooLate := r.Code == rest.CodeUnknownInteraction
			tellsTheUser := r.Method == http.MethodPatch
			return tellsTheUser || cameTooLate
		})
	})
}

// worseThan says how a result under botnode is worse than that of the library alone, or returns "".
func (r requestResult) worseThan(alone requestResult, fault sim.Fault, k requestKind) string {
	isUnanswered := fault.Kind == "rest_cut" || fault.Kind == "rest_hang"
	// Where a repeat does no harm, a request without an answer is repeated, even if the library alone wouldn't do so.
	mayRepeat := isUnanswered && k.command != "role" && k.command != "follow-up"
	hasNonce := k.bucket == "messages.create"
	switch {
	case alone.succeeded && !r.succeeded:
		return "it has failed"
	case r.shown > max(alone.shown, 1), r.shown > 1 && hasNonce:
		return "users see it twice"
	case r.shown < min(alone.shown, 1):
		return "users don't see it"
	case r.tries > alone.tries && !mayRepeat:
		return "it was sent more often"
	case r.tries < alone.tries && !r.succeeded:
		return "it was sent less often"
	}
	return ""
}

func TestFailedRequestsFareNoWorseThanWithTheLibraryAlone(t *testing.T) {
	t.Parallel()
	useRateLimits(t)
	inEachLibrary(t, func(t *testing.T, command []string) {
		if testing.Short() && command[0] == discordPy.runtime {
			t.Skip("only the long form has discord.py, which waits for seconds before each repeat")
		}
		command = []string{command[0], "failing" + path.Ext(command[1])}
		plain := &botRun{site: newSite(t, 1)}
		plain.startPlain(command)
		worker := &botRun{site: newSite(t, 1)}
		worker.startNodes(setup{command: command, oneNode: true})
		for _, x := range []*botRun{plain, worker} {
			x.await("ready", 1)
			x.failRequest(requestKind{command: "prepare"}, sim.Fault{Kind: "clear"})
		}
		for _, f := range requestFailures {
			for _, k := range requestKinds {
				if !f.meets(k) {
					continue
				}
				alone := plain.failRequest(k, f.fault)
				got := worker.failRequest(k, f.fault)
				if worse := got.worseThan(alone, f.fault, k); worse != "" {
					t.Errorf("%s, %s: %s: %+v; alone %+v", k.command, f.name, worse, got, alone)
				}
				if k.command == "reply" && got.shown == 0 {
					worker.awaitWithdrawal(got.firstRequest)
				}
			}
		}
	})
}
