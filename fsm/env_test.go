package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func (b *bench) setEnv(name, value string) *ChangeEnv {
	return &ChangeEnv{Bot: testBot, Rev: b.bot().Env.Rev, Set: []EnvVariable{{Name: name, Value: value}}, Restart: true}
}

func (b *bench) wantEnv(want ...string) {
	b.t.Helper()
	b.throughSnapshot()
	if got := b.bot().Env.Pairs(); !slices.Equal(got, want) {
		b.t.Fatalf("the variables are %q, want %q", got, want)
	}
}

// envBench has copy 1 active at joe, which accepts deploys, and the offer 2 at mike, which doesn't.
func envBench(t *testing.T) *bench {
	b := workerBench(t, "")
	b.must(setUp(joe, WorkerSetup{AcceptsDeploys: true}), setUp(mike, WorkerSetup{}),
		offer(1, joe), offer(2, mike), raise(1, CopyReady))
	return b
}

func TestAChangeOfTheEnvRestartsTheWorkerOnce(t *testing.T) {
	b := envBench(t)
	before := b.worker().Version
	first := b.setEnv("KEY", "one")
	b.must(first, first)
	b.wantEnv("KEY=one")
	if got := b.worker().Version; got != before+1 {
		t.Fatalf("%d restarts, want 1", got-before)
	}

	later := b.setEnv("KEY", "two")
	later.Restart = false
	b.must(later)
	b.wantCode(Conflict, first)
	b.wantEnv("KEY=two")
	if got := b.worker().Version; got != before+1 {
		t.Fatalf("%d restarts, want still 1", got-before)
	}
}

func TestACopyDoesNotStartWithoutTheEnv(t *testing.T) {
	b := envBench(t)
	b.must(b.setEnv("KEY", "one"), &Down{Node: joe})
	b.wantStarted("")
	b.wantObstacle(2, "--accept-deploys, which the variables of `botnode env` need")
	b.must(&ChangeEnv{Bot: testBot, Rev: 1, Unset: []string{"KEY"}})
	b.wantEnv()
	b.wantStarted("2 starting")
}

func TestTheLimitsOfTheEnv(t *testing.T) {
	b := envBench(t)
	for name, value := range map[string]string{
		"": "x", "1A": "x", "A B": "x", "A=B": "x", strings.Repeat("A", MaxEnvName+1): "x", "botnode_token": "x",
		"NUL": "a\x00b", "LONG": strings.Repeat("x", MaxEnvValue+1),
	} {
		b.wantCode(Refused, b.setEnv(name, value))
	}
	b.wantEnv()
	for i := range 3 {
		b.must(b.setEnv(fmt.Sprint("V", i), strings.Repeat("x", MaxEnvValue)))
	}
	b.wantCode(Refused, b.setEnv("V3", strings.Repeat("x", MaxEnvValue)))
}

func TestStrippingEventsKeepsTheEnv(t *testing.T) {
	b := envBench(t)
	b.must(b.setEnv("KEY", "one"))
	if got := b.bot().stripped().Env.Pairs(); !slices.Equal(got, []string{"KEY=one"}) {
		t.Errorf("the variables are %q", got)
	}
}

func TestPlainNames(t *testing.T) {
	b := envBench(t)
	want := func(names ...string) {
		t.Helper()
		b.throughSnapshot()
		if got := b.bot().Env.Plain; !slices.Equal(got, names) {
			t.Fatalf("the plain names are %q, want %q", got, names)
		}
	}
	before := b.worker().Version
	first := &SetPlainNames{Bot: testBot, Names: []string{"B", "A", "B"}}
	b.must(first, first)
	want("A", "B")
	if b.worker().Version != before {
		t.Error("the worker is restarted")
	}
	b.must(b.setEnv("KEY", "one"))
	want("A", "B")
	b.wantCode(Refused, &SetPlainNames{Bot: testBot, Rev: 2, Names: []string{"A=1"}})
	b.must(&SetPlainNames{Bot: testBot, Rev: 2})
	b.wantCode(Conflict, first)
	want()
	b.wantEnv("KEY=one")
}
