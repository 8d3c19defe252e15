package discordcheck

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

const userText = "a user's private words"

// world is a simulated Discord on a network in memory, with a user who clicks when asked.
type world struct {
	*sim.Server
	t       *testing.T
	options Options
	channel sim.ID
	routes  *http.ServeMux    // in front of the REST API
	after   map[string]func() // called when the check of that name has reported
	clicked *sim.Interacted
	results []Result
}

func newWorld(t *testing.T, o sim.Options) *world {
	host := memnet.New().Host()
	o.Listener, o.OneToken, o.NewApplication, o.Members = simtest.Listen(t, host), true, true, 5
	w := &world{Server: sim.New(o), t: t, routes: http.NewServeMux(), after: map[string]func(){}}
	w.must(w.Start())
	t.Cleanup(w.Close)
	w.routes.Handle("/", w.Server)
	guild := w.GuildIDs()[1]
	w.channel = w.TextChannels(guild)[0]
	w.options = Options{
		API: "http://" + simtest.Serve(t, host, w.routes) + "/api/v10", Token: w.Token(), Dial: host.DialContext,
		Channel: discord.Snowflake(w.channel), ClickTimeout: time.Minute, Prompt: w.click, Report: w.report,
	}
	truth, _ := w.Truth(guild)
	for id, channel := range truth.Channels {
		if gjson.GetBytes(channel, "type").Int() == 2 {
			w.options.VoiceChannel = discord.Snowflake(id)
		}
	}
	return w
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) click(prompt string) {
	if strings.HasPrefix(prompt, "click") {
		button, _, message := w.FindComponent(0, w.channel, "Check")
		w.clicked = w.press(message, button.CustomID)
	}
}

func (w *world) press(message sim.ID, customID string) *sim.Interacted {
	i, err := w.Interact(sim.Interact{
		Channel: w.channel, Message: message, Type: 3, Data: object{"custom_id": customID, "component_type": 2},
	})
	w.must(err)
	return i
}

func (w *world) report(r Result) {
	w.t.Log(r)
	w.results = append(w.results, r)
	if f := w.after[r.Name]; f != nil {
		f()
	}
}

// private matches IDs, an interaction's token, addresses, and userText.
var private = regexp.MustCompile(`\d{15}|aW50ZXJhY3Rpb246|127\.0\.0|` + userText)

// run also requires what holds for every run: a report that can be published, and IDENTIFYs within the limits.
func (w *world) run(ctx context.Context) error {
	w.t.Helper()
	err := Run(ctx, w.options)
	if all := fmt.Sprint(w.results, err); private.MatchString(all) || strings.Contains(all, w.options.Token) {
		w.t.Errorf("the report isn't fit to publish: %s", all)
	}
	for _, i := range w.Ledger().Identifies() {
		if i.Result != "ok" {
			w.t.Errorf("an IDENTIFY was refused: %s", i.Result)
		}
	}
	return err
}

// want requires exactly these checks to have an outcome.
func (w *world) want(outcome Outcome, names string) {
	w.t.Helper()
	var got []string
	for _, r := range w.results {
		if r.Outcome == outcome {
			got = append(got, r.Name)
		}
	}
	if strings.Join(got, " ") != names {
		w.t.Errorf("outcome %d: got %v, want [%s]", outcome, got, names)
	}
}

func (w *world) wantError(err error, text string) {
	w.t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		w.t.Errorf("got error %v, want %q", err, text)
	}
}

// request acts as another program with the bot's token.
func (w *world) request(method, path string, body object) string {
	w.t.Helper()
	c, err := newClient(w.options)
	w.must(err)
	defer c.transport.Close()
	res, err := c.do(w.t.Context(), method, path, body)
	w.must(err)
	return res.Raw
}

func (w *world) wantClean() {
	w.t.Helper()
	// The list has deferrals, and the history has private messages.
	listed := w.request("GET", "/channels/"+w.channel.String()+"/messages", nil)
	if left := w.History(w.channel); len(left) > 0 || listed != "[]" {
		w.t.Errorf("messages are left: %s %s", left, listed)
	}
	if left := w.LiveSessions(); len(left) > 0 {
		w.t.Errorf("sessions are left: %v", left)
	}
}

// change alters a world before its run.
type change func(*world)

func after(check string, c change) change {
	return func(w *world) { w.after[check] = func() { c(w) } }
}

func fault(f sim.Fault) change { return func(w *world) { w.must(w.Inject(f)) } }

func respond(method, path string, status int, body string) change {
	return func(w *world) {
		w.routes.HandleFunc(method+" /api/v10"+path, func(res http.ResponseWriter, _ *http.Request) {
			res.WriteHeader(status)
			_, _ = io.WriteString(res, body)
		})
	}
}

// ignore has Discord overlook a field of some requests.
func ignore(method, path, field string) change {
	return func(w *world) {
		w.routes.HandleFunc(method+" /api/v10"+path, func(res http.ResponseWriter, req *http.Request) {
			body, _ := io.ReadAll(req.Body)
			req.Body = io.NopCloser(strings.NewReader(strings.Replace(string(body), `"`+field, `"_`+field[1:], 1)))
			w.ServeHTTP(res, req)
		})
	}
}
