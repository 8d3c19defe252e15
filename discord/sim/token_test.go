package sim_test

import (
	"encoding/base64"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// TestAnyTokenWillDo: over REST and at the gateway, unless one is asked for.
func TestAnyTokenWillDo(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		serve := func(o sim.Options) *server { o.IdentifyWindow = time.Nanosecond; return start(t, o) }
		anyOne, one, named, replaced := serve(sim.Options{}), serve(sim.Options{OneToken: true}),
			serve(sim.Options{Token: "mine"}), serve(sim.Options{})
		replaced.ReplaceToken("new")
		for _, x := range []struct {
			what  string
			srv   *server
			token string
			taken bool
		}{
			{"anything", anyOne, "anything", true},
			{"the server's own", anyOne, anyOne.Token(), true},
			{"none", anyOne, "", false},
			{"anything where one is asked for", one, "anything", false},
			{"the one that is asked for", one, one.Token(), true},
			{"the one that was named", named, "mine", true},
			{"another than was named", named, "anything", false},
			{"the old one after a new one", replaced, replaced.Token(), false},
			{"the new one", replaced, "new", true},
		} {
			if got := callAs(t, x.srv, "Bot "+x.token, "GET", "/users/@me", nil).status; (got == 200) != x.taken {
				t.Errorf("%s: REST answers %d", x.what, got)
			}
			c := x.srv.greeted()
			c.send(2, identify(x.token, 1))
			if x.taken {
				c.ready()
			} else if code := c.closed(); code != 4004 {
				t.Errorf("%s: the gateway closes with %d", x.what, code)
			}
		}
	})
}

// TestATokenSaysWhoItIs: libraries read the application's id out of it, and use it.
func TestATokenSaysWhoItIs(t *testing.T) {
	onServer(t, sim.Options{}, func(t *testing.T, srv *server) {
		token := "Bot " + base64.StdEncoding.EncodeToString([]byte("1234567890")) + ".x.y"
		for app, status := range map[string]int{"1234567890": 200, sim.BotID.String(): 200, "5": 404} {
			want(t, "the commands of "+app, callAs(t, srv, token, "GET", "/applications/"+app+"/commands", nil).status,
				status)
		}
	})
}

// TestOneRouteRefusesTheToken: one for OAuth2 does so to every bot, others when told to.
func TestOneRouteRefusesTheToken(t *testing.T) {
	onServer(t, sim.Options{InvalidLimit: 3}, func(t *testing.T, srv *server) {
		want(t, "GET /oauth2/@me", call(t, srv, "GET", "/oauth2/@me", nil).status, 401)
		srv.inject(sim.Fault{Kind: "rest_error", Bucket: "users.guilds", Status: 401, Count: 2})
		want(t, "another route", call(t, srv, "GET", "/users/@me/guilds", nil).status, 401)
		want(t, "the token itself", call(t, srv, "GET", "/users/@me", nil).status, 200)
		want(t, "once more", call(t, srv, "GET", "/users/@me/guilds", nil).status, 401)
		want(t, "all of them count", call(t, srv, "GET", "/users/@me", nil).status, 429)
	})
}
