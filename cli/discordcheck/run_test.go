package discordcheck

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

const needClick = "deferral deferral_message second_answer click_replay late_answer follow_up follow_up_cause"

func with(s sim.Switches) sim.Options { return sim.Options{Switches: s} }

func TestPassesWhereAssumptionsHold(t *testing.T) {
	for name, o := range map[string]sim.Options{
		"default":      {},
		"small buffer": {ReplayBuffer: 100, Shards: 4, Guilds: 8},
		"slow":         {Latency: 400 * time.Millisecond, SessionLag: 500 * time.Millisecond},
		"other habits": with(sim.Switches{
			SeqHoles: 30, TrimOnHeartbeat: true, ResumedNotBuffered: true, ReplacedCode: -1, FixedWindows: true,
			GuildCreateUnavailable: true, NoncePerChannel: true,
		}),
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			w, began := newWorld(t, o), time.Now()
			w.must(w.run(t.Context()))
			w.want(Failed, "")
			w.want(NotChecked, "")
			w.wantClean()
			starts, took := len(w.Ledger().Identifies()), time.Since(began)
			t.Log("took", took)
			if starts != 2 || took > 3*time.Minute {
				t.Errorf("used %d session starts and %s, which isn't what the manual says", starts, took)
			}
		})
	}
}

func TestUserAgentNamesTheVersion(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		w := newWorld(t, sim.Options{})
		w.options.Version = "1.2.3"
		w.must(w.run(t.Context()))
		for _, got := range []string{w.Ledger().Identifies()[0].UserAgent, w.Ledger().Posted()[0].UserAgent} {
			if !strings.HasSuffix(got, ", 1.2.3)") {
				t.Errorf("Discord got the User-Agent %q", got)
			}
		}
	})
}

var brokenAssumptions = map[string]struct {
	options sim.Options
	change  change
	failed  string
}{
	"short time to answer":            {options: sim.Options{AckWindow: time.Second}, failed: "deferral"},
	"no time for the latest deferral": {options: sim.Options{AckWindow: 2500 * time.Millisecond}, failed: "deferral"},
	"no loading flag":                 {change: respond("GET", "/webhooks/", 200, "{}"), failed: "deferral follow_up_cause"},
	"two answers":                     {change: after("deferral", respond("POST", "/interactions/", 204, "")), failed: "second_answer"},
	"another code": {
		change: after("deferral", respond("POST", "/interactions/", 404, `{"code":10015,"message":"`+userText+`"}`)),
		failed: "second_answer",
	},
	"no message in the response": {change: dropQuery, failed: "deferral_message"},
	"anonymous follow-up": {
		change: after("late_answer", respond("GET", "/webhooks/", 200, "{}")), failed: "follow_up_cause",
	},
	"no resume": {change: fault(sim.Fault{Kind: "refuse_resume", Count: 9}), failed: "click_replay resume takeover"},
	"only the last event is replayed": {
		options: sim.Options{ReplayBuffer: 1, Switches: sim.Switches{SilentTruncate: true}},
		failed:  "click_replay resume takeover long_replay",
	},
	"events need a connection": {change: dropWhileDisconnected, failed: "resume"},
	"short sessions":           {options: sim.Options{ResumeWindow: 5 * time.Second}, failed: "resume"},
	"first connection stays":   {options: with(sim.Switches{ReplacedStays: true}), failed: "takeover"},
	"one session gets the event": {
		change: after("takeover", fault(sim.Fault{Kind: "withhold", Event: "MESSAGE_DELETE", On: true})),
		failed: "two_sessions",
	},
	"sessions far apart": {
		options: sim.Options{SessionLag: 18 * time.Second, AckWindow: time.Minute}, failed: "two_sessions",
	},
	"no event of an edit": {change: withholdEdits, failed: "event_order"},
	"no voice states": {
		change: after("nonce", fault(sim.Fault{Kind: "withhold", Event: "VOICE_STATE_UPDATE", On: true})),
		failed: "voice_rejoin",
	},
	"no echo":             {options: with(sim.Switches{NoEcho: true}), failed: "nonce_event"},
	"nonces are dropped":  {change: ignore("POST", "/channels/", "nonce"), failed: "nonce_event nonce old_nonce"},
	"nonces not enforced": {options: with(sim.Switches{NonceOff: true}), failed: "nonce old_nonce"},
	"short nonces":        {options: sim.Options{NonceWindow: 119 * time.Second}, failed: "old_nonce"},
	"silent overflow": {
		options: sim.Options{ReplayBuffer: 100, Switches: sim.Switches{SilentTruncate: true}}, failed: "long_replay",
	},
	"silent trim":       {options: with(sim.Switches{SilentTruncate: true, TrimOnHeartbeat: true}), failed: "long_replay"},
	"short tokens":      {options: sim.Options{TokenWindow: time.Minute}, failed: "late_answer cleanup"},
	"edit loses flags":  {change: ignore("PATCH", "/webhooks/", "flags"), failed: "late_answer"},
	"public follow-up":  {change: ignore("POST", "/webhooks/", "flags"), failed: "follow_up"},
	"follow-up is gone": {change: after("late_answer", respond("GET", "/webhooks/", 404, "")), failed: "follow_up"},
	"repeated numbers":  {options: with(sim.Switches{SeqRepeats: 20}), failed: "sequence"},
	"hidden limit":      {change: fault(sim.Fault{Kind: "rest_429", Bucket: "messages.edit"}), failed: "rate_limits"},
}

func dropQuery(w *world) {
	w.routes.HandleFunc("POST /api/v10/interactions/", func(res http.ResponseWriter, req *http.Request) {
		req.URL.RawQuery = ""
		w.ServeHTTP(res, req)
	})
}

func TestDefersAsANodeDoesFromAfar(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		w := newWorld(t, sim.Options{Latency: 900 * time.Millisecond})
		w.must(w.run(t.Context()))
		w.want(Failed, "")
		x := w.Ledger().Interactions()[0]
		if took, want := x.Answered.Sub(x.At).Round(10*time.Millisecond), 2250*time.Millisecond; took != want {
			t.Errorf("the deferral arrived after %s, want %s", took, want)
		}
	})
}

func TestSecondAnswerMayBeUnknown(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		w := newWorld(t, sim.Options{})
		after("deferral", respond("POST", "/interactions/", 404, `{"code":10062}`))(w)
		w.must(w.run(t.Context()))
		w.want(Failed, "")
		w.want(NotChecked, "")
	})
}

func dropWhileDisconnected(w *world) {
	w.routes.HandleFunc("PATCH /api/v10/channels/", func(res http.ResponseWriter, req *http.Request) {
		synctest.Wait() // until Discord has noticed a cut
		if w.LiveSessions()[0].Connected {
			w.ServeHTTP(res, req)
		}
	})
}

func TestFindsEachBrokenAssumption(t *testing.T) {
	for name, c := range brokenAssumptions {
		simtest.Sub(t, name, func(t *testing.T) {
			w := newWorld(t, c.options)
			if c.change != nil {
				c.change(w)
			}
			w.must(w.run(t.Context()))
			w.want(Failed, c.failed)
			if !strings.HasSuffix(c.failed, "cleanup") {
				w.wantClean()
			}
		})
	}
}

func TestEachCheckCanFailAndIsDocumented(t *testing.T) {
	page, err := os.ReadFile("../../docs/real-discord.md")
	if err != nil {
		t.Fatal(err)
	}
	fails := map[string]bool{"guilds": true} // TestReportNamesFieldsAndNoValues: no switch of the simulator breaks it
	for _, c := range brokenAssumptions {
		for name := range strings.FieldsSeq(c.failed) {
			fails[name] = true
		}
	}
	for _, c := range checks {
		if documented := strings.Contains(string(page), "`"+c.name+"`"); !documented || !fails[c.name] {
			t.Errorf("%s: documented: %t, fails in a test: %t", c.name, documented, fails[c.name])
		}
	}
}

func TestJoinsNoVoiceChannelUnasked(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		w := newWorld(t, sim.Options{})
		w.options.VoiceChannel = 0
		w.must(w.run(t.Context()))
		w.want(NotChecked, "voice_rejoin")
	})
}

func TestWithoutAClick(t *testing.T) {
	for name, c := range map[string]change{
		"nobody clicks": func(w *world) { w.options.Prompt = func(string) {} },
		"no button":     func(w *world) { w.options.ClickTimeout = 0 },
		"an endpoint":   respond("GET", "/applications/@me", 200, `{"interactions_endpoint_url":"https://bot.invalid"}`),
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			w := newWorld(t, sim.Options{})
			c(w)
			w.must(w.run(t.Context()))
			w.want(NotChecked, needClick)
			w.want(Failed, "")
			w.wantClean()
		})
	}
}

func TestLeavesARunningBotAlone(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		w := newWorld(t, sim.Options{})
		w.request("POST", fmt.Sprintf("/applications/%d/commands", sim.BotID), object{"name": "hi", "description": "Hi"})
		var command, button *sim.Interacted
		w.options.Prompt = func(prompt string) {
			if w.clicked != nil {
				return
			}
			_, err := w.Say(sim.Say{Channel: w.channel, Content: userText})
			w.must(err)
			command, err = w.Interact(sim.Interact{Channel: w.channel, Name: "hi"})
			w.must(err)
			button = w.press(0, userText)
			w.click(prompt)
			w.request("POST", fmt.Sprintf("/interactions/%d/%s/callback", w.clicked.ID, w.clicked.Token),
				object{"type": 4, "data": object{"content": "unknown button"}})
		}
		w.must(w.run(t.Context()))
		w.want(NotChecked, "deferral deferral_message second_answer late_answer follow_up follow_up_cause")
		w.want(Failed, "")
		for _, r := range w.Ledger().RequestsFrom(1) {
			for _, part := range []string{"commands", command.ID.String(), button.ID.String()} {
				if strings.Contains(r.Path, part) {
					t.Errorf("sent %s %s", r.Method, r.Path)
				}
			}
		}
		if left := w.History(w.channel); len(left) != 2 {
			t.Errorf("want the user's message and the bot's answer, got %s", left)
		}
	})
}

// TestCleansUpWhenInterrupted ends a run during each of its requests, apart from the edits of long_replay.
func TestCleansUpWhenInterrupted(t *testing.T) {
	for n, interrupted := 1, true; interrupted; n++ {
		interrupted = false
		simtest.Sub(t, fmt.Sprint(n), func(t *testing.T) {
			w := newWorld(t, sim.Options{})
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			var requests, edits atomic.Int64
			w.routes.HandleFunc("/api/", func(res http.ResponseWriter, req *http.Request) {
				long := req.Method == "PATCH" && strings.Contains(req.URL.Path, "/channels/") && edits.Add(1) > 8
				if !long && requests.Add(1) == int64(n) {
					time.AfterFunc(10*time.Millisecond, cancel)
				}
				w.ServeHTTP(res, req)
			})
			if err := w.run(ctx); err != nil || n < 20 {
				w.wantError(err, "interrupted")
				interrupted = ctx.Err() != nil
			}
			w.want(Failed, "")
			w.wantClean()
		})
	}
}

func TestOutageIsNoFailure(t *testing.T) {
	const late = "late_answer follow_up follow_up_cause"
	for name, c := range map[string]struct {
		change             change
		notChecked, failed string
	}{
		"server errors": {fault(sim.Fault{Kind: "rest_error", Bucket: "webhooks.edit", Count: 9}), late, ""},
		"op 7":          {after("click_replay", fault(sim.Fault{Kind: "reconnect_first"})), "resume", ""},
		"lost response": {
			fault(sim.Fault{Kind: "rest_cut", Bucket: "webhooks.execute", After: true}),
			"follow_up follow_up_cause", "cleanup",
		},
		"for good": {after("old_nonce", fault(sim.Fault{Kind: "outage", MS: 1e6})), late, "cleanup"},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			w := newWorld(t, sim.Options{})
			c.change(w)
			w.wantError(w.run(t.Context()), "1 check couldn't finish")
			w.want(NotChecked, c.notChecked)
			w.want(Failed, c.failed)
		})
	}
}

func TestUnansweredResumeIsNoRefusal(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		w := newWorld(t, with(sim.Switches{ExpiredSilent: true}))
		dial := w.options.Dial
		var expire atomic.Bool
		w.after["nonce"] = func() { expire.Store(true) }
		w.options.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if addr == w.Addr() && expire.Load() {
				w.must(w.Inject(sim.Fault{Kind: "expire"}))
			}
			return dial(ctx, network, addr)
		}
		w.wantError(w.run(t.Context()), "1 check couldn't finish")
		w.want(NotChecked, "long_replay")
	})
}

func TestMistakesInTheSetup(t *testing.T) {
	for want, c := range map[string]change{
		"copy the token":   func(w *world) { w.options.Token = "another-token" },
		"the channel's ID": func(w *world) { w.options.Channel = 1 << 60 },
		"View Channel":     func(w *world) { w.must(w.Deny(sim.BotID, w.channel, sim.ViewChannel)) },
		"Send Messages":    func(w *world) { w.must(w.Deny(sim.BotID, w.channel, sim.SendMessages)) },
		"can't reach Discord": func(w *world) {
			w.options.API = w.APIURL()
			w.Close()
		},
		"SSL_CERT_FILE": func(w *world) {
			host := memnet.New().Host()
			config, _, err := sim.SelfSigned()
			w.must(err)
			untrusted := sim.New(sim.Options{Listener: simtest.Listen(w.t, host), TLS: config})
			w.must(untrusted.Start())
			w.t.Cleanup(untrusted.Close)
			w.options.API = untrusted.APIURL()
			w.options.Dial = host.DialContext
		},
		"isn't in a server":     respond("GET", "/channels/", 200, `{"type":1}`),
		"isn't Discord's":       respond("GET", "/gateway/bot", 200, "<html>"),
		"ends in /api/v10":      respond("GET", "/gateway/bot", 404, `{"code":0}`),
		"only 3 session starts": respond("GET", "/gateway/bot", 200, `{"session_start_limit":{"remaining":3}}`),
	} {
		simtest.Sub(t, want, func(t *testing.T) {
			w := newWorld(t, sim.Options{})
			c(w)
			w.wantError(w.run(t.Context()), want)
			if len(w.results)+len(w.Ledger().Identifies())+len(w.Ledger().Posted()) > 0 {
				t.Error("the run went on")
			}
		})
	}
}
