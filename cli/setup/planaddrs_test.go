package setup

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// readdressed gives machines the address 10.0.0.1xx in place of their own.
func readdressed(names string) change {
	return each(names, func(_ *facts, m *machine) {
		m.loginAddr = fmt.Sprint("10.0.0.", m.host.Name[0]-'a'+101)
		m.addrs = []string{m.loginAddr}
		m.name("")
	})
}

func TestPlanOfNewAddresses(t *testing.T) {
	const rest = "backup verify"
	givenAnother := on("b", func(m *machine) { m.name("10.0.0.50") })
	seenAsDown := func(f *facts) { f.cluster.status.Nodes[1].Alive = false }
	for name, tt := range map[string]struct {
		members, wanted string
		changes         []change
		steps           string
	}{
		"one of three":       {"a b c", "a b c", []change{readdressed("b"), stopped("b")}, "start:b " + rest},
		"between its starts": {"a b c", "a b c", []change{readdressed("b")}, "start:b " + rest},
		"the only one":       {"a", "a", []change{readdressed("a")}, "start:a " + rest},
		"before a join":      {"a", "a b", []change{readdressed("a")}, "start:a install:b join:b remember " + rest},
		"before it leaves": {"a", "b", []change{readdressed("a"), removing("a")},
			"start:a install:b join:b leave:a retire:a remember " + rest},
		"--addr for a member that is up": {"a b c", "a b c", []change{givenAnother}, "restart:b " + rest},
		"--addr behind a NAT":            {"a b c", "a b c", []change{givenAnother, seenAsDown}, "start:b " + rest},
		"all": {"a b c", "a b c", []change{readdressed("a b c"), noLeader},
			"start:a start:b start:c introduce:b introduce:c"},
		"all, after a killed run": {"a b c", "a b c", []change{noLeader, func(f *facts) { f.hasOutdatedAddrs = true }},
			"introduce:b introduce:c"},
	} {
		f := world(tt.members, tt.wanted)
		for _, change := range tt.changes {
			change(f)
		}
		p := makePlan(f)
		if got := describe(p); got != tt.steps || len(p.problems) > 0 {
			t.Errorf("%s: the steps are\n%s, want\n%s; problems: %q", name, got, tt.steps, p.problems)
		}
		for _, s := range p.steps {
			if s.record != nil && s.record.Addr != s.on.addr {
				t.Errorf("%s: %q installs the address %s", name, s.text, s.record.Addr)
			}
		}
	}
}

func TestWhichAddressIsProposed(t *testing.T) {
	for name, tt := range map[string]struct{ had, login, has, want string }{
		"it is still there":         {"10.0.0.1", "203.0.113.9", "203.0.113.9 10.0.0.1", "10.0.0.1"},
		"nothing is known":          {"10.0.0.1", "203.0.113.9", "", "10.0.0.1"},
		"a public one":              {"198.51.100.1", "203.0.113.9", "172.17.0.1 203.0.113.9", "203.0.113.9"},
		"the same private network":  {"10.0.0.1", "203.0.113.9", "203.0.113.9 172.17.0.1 10.9.0.1 10.0.0.7", "10.0.0.7"},
		"the same family":           {"2001:db8::1", "203.0.113.9", "203.0.113.9 2001:db8::2", "2001:db8::2"},
		"the private one is gone":   {"10.0.0.1", "203.0.113.9", "203.0.113.9", ""},
		"an overlay's one is gone":  {"100.64.0.1", "203.0.113.9", "203.0.113.9", ""},
		"only Docker's one is left": {"198.51.100.1", "127.0.0.1", "172.17.0.1", ""},
	} {
		f := world("a", "a")
		m := f.at("a")
		m.record.Addr = tt.had
		m.record.Listen = tt.had
		m.loginAddr = tt.login
		m.addrs = strings.Fields(tt.has)
		m.name("")
		asksForOne := strings.Contains(fmt.Sprint(makePlan(f).problems), "--addr a=IP")
		if m.addr != tt.want || asksForOne != (tt.want == "") {
			t.Errorf("%s: %q, want %q; it asks for --addr: %v", name, m.addr, tt.want, asksForOne)
		}
	}
}

func TestALongWaitNamesEachReasonOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		r := &run{Options: Options{Out: &out}}
		begun := time.Now()
		err := try(r.tellingOfWaits(t.Context()), time.Hour, func(context.Context) error {
			switch waited := time.Since(begun); {
			case waited < time.Second:
				return errors.New("a moment")
			case waited < time.Minute:
				return errors.New("b is down")
			case waited < 2*time.Minute:
				return errors.New("b installs")
			}
			return nil
		})
		if want := "  waiting: b is down\n  waiting: b installs\n"; err != nil || out.String() != want {
			t.Errorf("%v, %q, want %q", err, out.String(), want)
		}
	})
}
