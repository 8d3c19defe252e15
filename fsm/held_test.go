package fsm

import "testing"

func TestHeldBotsStartNoWork(t *testing.T) {
	b := setup(t)
	b.must(&Rules{N: KnownRules})
	free := b.state.Digest()
	b.state.BotsHeld = "a trial"
	b.reload()
	if b.state.BotsHeld != "a trial" || b.state.Digest() == free {
		t.Fatalf("after a snapshot the hold is %q", b.state.BotsHeld)
	}
	for _, k := range []Kind{KindOf(new(Grant)), KindOf(new(Connect)), KindOf(new(Succession)), KindOf(new(Lock)), KindOf(new(Tick)), KindOf(new(Fire)), KindOf(new(Expire))} {
		if res, err := b.state.Apply(Encode(b.state.Generation, samples()[k])); err != nil || res != botsHeld {
			t.Errorf("%T: %+v, %v", samples()[k], res, err)
		}
	}
	b.must(&HoldBots{})
	if res, _ := b.state.Apply(Encode(b.state.Generation, &HoldBots{Why: "late"})); res.Code != Refused {
		t.Errorf("a late hold: %+v", res)
	}
	if b.state.Digest() != free {
		t.Error("a released state differs from one that was never held")
	}
}

func TestHeldBotForgetsItsSessionsAtAnotherDiscord(t *testing.T) {
	const other = `{"api":"http://127.0.0.1:1"}`
	for name, c := range map[string]struct {
		held, config string
		kept         bool
	}{
		"held, another address": {"a trial", other, false},
		"held, another setting": {"a trial", `{"max_attempts":2}`, true},
		"not held":              {"", other, true},
	} {
		b := setup(t)
		b.must(&Rules{N: KnownRules})
		b.state.BotsHeld = c.held
		b.must(&Configure{Bot: testBot, Rev: 1, Config: []byte(c.config)})
		if sh := b.shard(shard0); (sh.SID != "") != c.kept || (sh.URL != "") != c.kept {
			t.Errorf("%s: session %q at %q", name, sh.SID, sh.URL)
		}
	}
}
