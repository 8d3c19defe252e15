package rest

import (
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/simtest"
)

// discord.py waits five minutes for each try.
const longTry = 5 * time.Minute

func TestRouteIsFailingAcrossLongTries(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		rt, _ := scripted(t, Options{}, silent, silent)
		for tries := 1; tries <= 2; tries++ {
			_, _ = send(WithTryTimeout(ofWorker(t), longTry), rt, "GET", "/channels/1", "")
			failing := rt.Failing(time.Duration(tries) * longTry)
			if f := failing[ParseRoute("GET", "/channels/1").Key]; f.Tries != tries {
				t.Fatalf("after %d tries: %+v", tries, failing)
			}
		}
		<-time.After(longTry)
		if len(rt.Failing(time.Minute)) != 1 {
			t.Error("the route is forgotten while a further try may be under way")
		}
		<-time.After(time.Minute)
		if failing := rt.Failing(time.Minute); len(failing) > 0 {
			t.Errorf("without further tries: %+v", failing)
		}
	})
}

func TestLongTryCountsOnlyFromTheLastSuccess(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		rt, _ := scripted(t, Options{})
		route := ParseRoute("GET", "/channels/1").Key
		sent := time.Now()
		<-time.After(longTry - time.Second)
		mustSend(t, rt, "GET", "/channels/2")
		<-time.After(time.Second)
		rt.failures.note(route, 0, sent)
		if f := rt.Failing(0)[route]; f.Last.Sub(f.First) != time.Second {
			t.Errorf("%+v", f)
		}
	})
}
