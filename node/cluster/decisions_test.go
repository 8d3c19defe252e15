package cluster

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/transport"
)

func TestWhichNewClusterGivesWay(t *testing.T) {
	for name, tc := range map[string]struct {
		peer claimAnswer
		want bool
	}{
		"no cluster":          {claimAnswer{}, false},
		"the same cluster":    {claimAnswer{Cluster: "m"}, false},
		"running, larger id":  {claimAnswer{Cluster: "z"}, true},
		"new too, smaller id": {claimAnswer{Cluster: "a", Paused: true}, true},
		"new too, larger id":  {claimAnswer{Cluster: "z", Paused: true}, false},
	} {
		if got := tc.peer.outranks("m"); got != tc.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestAProofCoversTheWholeClaim(t *testing.T) {
	base := claim{Cluster: "old", Member: "joe", Addr: "a:1"}
	for name, tc := range map[string]struct {
		claim          claim
		token, against string
	}{
		"token":           {base, "other", "new"},
		"claimed cluster": {base, "token", "other"},
		"cluster":         {claim{Cluster: "other", Member: "joe", Addr: "a:1"}, "token", "new"},
		"member":          {claim{Cluster: "old", Member: "mike", Addr: "a:1"}, "token", "new"},
		"address":         {claim{Cluster: "old", Member: "joe", Addr: "b:1"}, "token", "new"},
		"quorum":          {claim{Cluster: "old", Member: "joe", Addr: "a:1", Quorum: true}, "token", "new"},
		"field borders":   {claim{Cluster: "old", Member: "joea", Addr: ":1"}, "token", "new"},
	} {
		if bytes.Equal(tc.claim.proof(tc.token, tc.against), base.proof("token", "new")) {
			t.Errorf("the proof ignores the %s", name)
		}
	}
}

func TestClaimsAreThrottledByAddress(t *testing.T) {
	s, start := new(claims), time.Now()
	for _, step := range []struct {
		addr string
		at   time.Duration
		want bool
	}{
		{"a", 0, true}, {"b", 0, true}, {"a", claimEvery - 1, false}, {"a", claimEvery, true}, {"a", claimEvery, false},
	} {
		if got := s.due(step.addr, start.Add(step.at)); got != step.want {
			t.Errorf("%s at %v: got %v", step.addr, step.at, got)
		}
	}
}

func TestARestartRepeatsAnUnfinishedPause(t *testing.T) {
	for name, tc := range map[string]struct {
		dir         string
		ended, want bool
	}{
		"unfinished": {t.TempDir(), false, true},
		"finished":   {t.TempDir(), true, false},
		"in memory":  {"", false, false},
	} {
		o := &Options{Dir: tc.dir}
		first, second := &bootstrapPause{o: o}, &bootstrapPause{o: o}
		if err := first.begin(); err != nil {
			t.Fatal(err)
		}
		if tc.ended {
			first.end()
		}
		second.resume()
		if got := !second.bootstrappedAt().IsZero(); got != tc.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestJoinError(t *testing.T) {
	for _, tc := range []struct{ err, want error }{
		{new(transport.RefusedError), errs.ErrRefused},
		{transport.ErrUnreachable, errs.ErrUnreachable},
		{transport.ErrUnknownOutcome, transport.ErrUnknownOutcome},
	} {
		if got := joinError("a:1", tc.err); !errors.Is(got, tc.want) || !errors.Is(got, tc.err) {
			t.Errorf("got %v, want %v", got, tc.want)
		}
	}
}

func TestWhichErrorsRefuseARole(t *testing.T) {
	for cause, refused := range map[error]bool{
		consensus.ErrBehind: true, consensus.ErrUnreachable: true, consensus.ErrNotVoter: true,
		consensus.ErrNotLeader: false,
	} {
		a, err := refuseUnfit(cause)
		if (a.Refused != "") != refused || (a.Hint != "") != refused || (err == nil) != refused {
			t.Errorf("%v: got %+v, %v", cause, a, err)
		}
	}
}

func TestEachEnrolmentHasItsOwnGrace(t *testing.T) {
	since, start := make(map[enrolment]time.Time), time.Now()
	first, second := []enrolment{{"joe", 1}}, []enrolment{{"joe", 2}}
	for minute, step := range []struct{ unused, want []enrolment }{
		{first, nil}, {first, nil}, {first, first},
		{second, nil}, {nil, nil}, // admitted in time
		{second, nil}, {second, nil}, {second, second},
	} {
		got := overdue(since, step.unused, start.Add(time.Duration(minute)*time.Minute), 2*time.Minute)
		if !slices.Equal(got, step.want) {
			t.Errorf("minute %d: got %v, want %v", minute, got, step.want)
		}
	}
}

func TestDifferingConfigKeys(t *testing.T) {
	for _, tc := range []struct {
		config fsm.Config
		want   []string
	}{
		{fsm.Config{}, nil},
		{fsm.Config{Intents: 1, API: "http://127.0.0.1:1"}, nil},
		{fsm.Config{Journal: []string{"READY"}}, []string{"journal"}},
	} {
		a, b := differing(tc.config, fsm.Config{}), differing(fsm.Config{}, tc.config)
		if !slices.Equal(a, tc.want) || !slices.Equal(b, tc.want) {
			t.Errorf("got %v and %v, want %v", a, b, tc.want)
		}
	}
}
