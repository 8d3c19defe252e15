package deferral

import (
	"fmt"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
)

func TestFills(t *testing.T) {
	for _, c := range []struct {
		message         string
		public, private bool
	}{
		{`{}`, true, false},
		{`{"flags":null,"tts":false,"content":"a@b <#1>"}`, true, false},
		{`{"flags":32772}`, true, false},
		{`{"flags":64}`, false, true},
		{`{"flags":"64"}`, false, true},
		{`{"flags":64,"content":"<@1>"}`, false, true},
		{`{"flags":64,"tts":true}`, false, false},
		{`{"flags":4096}`, false, false},
		{`{"flags":8192}`, false, false},
		{`{"content":"@here"}`, false, false},
		{`{"content":"\u003c@\u00261\u003e","allowed_mentions":null}`, false, false},
		{`{"components":[{"components":[{"content":"@everyone"}]}]}`, false, false},
		{`{"content":"<@1>","allowed_mentions":{"users":["1"]}}`, false, false},
		{`{"content":"<@1>","allowed_mentions":{"parse":[]}}`, true, false},
		{`{"embeds":[{"description":"<@1>"}]}`, true, false},
	} {
		var in Interaction
		public, private := in.Fills([]byte(c.message), false), in.Fills([]byte(c.message), true)
		if public != c.public || private != c.private {
			t.Errorf("%s fills a public deferral: %t, a private one: %t", c.message, public, private)
		}
	}
}

const (
	command = `{"id":"5","type":2,"token":"t","data":{"name":"top10"}}`
	form    = `{"id":"5","type":5,"data":{"custom_id":"f"}}`
)

func click(id, label string) string {
	return fmt.Sprintf(`{"id":"5","type":3,"data":{"custom_id":%q},"message":{"id":"6","components":[`+
		`{"components":[{"type":2,"custom_id":"other","label":"Other"}]},`+
		`{"accessory":{"type":2,"custom_id":%[1]q,"label":%q}}]}}`,
		id, label)
}

func TestDeferral(t *testing.T) {
	const storedAnswers = 3 // the bits that have no meaning
	for _, c := range []struct {
		raw     string
		history History
		want    uint8
	}{
		{command, 0, Deferred},
		{command, storedAnswers, Deferred},
		{command, storedAnswers | OpenedModal, 0},
		{form, 0, Deferred},
		{click("a", "A"), 0, DeferredUpdate},
		{click("a", "A"), OpenedModal, 0},
		{`{"id":"5","type":4,"data":{"name":"x"}}`, 0, 0},
		{`{"id":"5","type":77}`, 0, 0},
	} {
		if in := Parse([]byte(c.raw)); in.Deferral(c.history) != c.want {
			t.Errorf("%s with the history %d: %d, want %d", c.raw, c.history, in.Deferral(c.history), c.want)
		}
	}
}

func TestUsesOfOneCommand(t *testing.T) {
	for _, c := range []struct {
		a, b string
		same bool
	}{
		{click("edit:12", "Page 1"), click("edit:345", "Page 2"), true},
		{click("9f3a", "Edit"), click("c07b", "Edit"), true},
		{click("9f3a", "Edit"), click("c07b", "Next"), false},
		{click("edit", ""), click("next", ""), false},
		{click("f", ""), form, false},
		{command, `{"type":2,"data":{"name":"top10","options":[{"type":3,"name":"a","value":"b"}]}}`, true},
		{command, `{"type":2,"data":{"name":"top10","options":[{"type":1,"name":"a"}]}}`, false},
		{command, `{"type":2,"data":{"name":"top20"}}`, false},
	} {
		if same := Parse([]byte(c.a)).Command == Parse([]byte(c.b)).Command; same != c.same {
			t.Errorf("%s and %s share a history: %t", c.a, c.b, same)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, seed := range []string{command, form, click("a", "A"), `{"type":3,"message":[1]}`, `{"token":"`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		raw := []byte(text)
		in := Parse(raw)
		clear(raw)
		if in != Parse([]byte(text)) {
			t.Error("the result shares memory with the payload")
		}
		if Private([]byte(text)) && new(Interaction).Fills([]byte(text), false) {
			t.Error("a private message fills a public deferral")
		}
	})
}

func TestWait(t *testing.T) {
	const ms = time.Millisecond
	id := discord.Snowflake(1 << 60)
	for _, c := range []struct {
		roundTrip, limit, age, want time.Duration
	}{
		{0, Latest, 0, Latest},
		{100 * ms, Latest, 50 * ms, 2550 * ms},
		{900 * ms, Latest, 450 * ms, 1350 * ms},
		{500 * ms, After, 0, After},
		{time.Minute, After, 0, time.Second},
		{0, After, 2500 * ms, -500 * ms},
		{0, After, time.Hour, After},
		{0, After, -time.Second, After},
	} {
		d := Distance{Measured: true, RoundTrip: c.roundTrip}
		if got := d.Wait(c.limit, id, id.Time().Add(c.age)); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
	if got := (Distance{}).Wait(After, id, id.Time().Add(time.Second)); got != After {
		t.Errorf("with a clock that may be ahead: got %s", got)
	}
	if got := (Distance{Measured: true, ClockLead: 200 * ms}).Wait(After, id, id.Time().Add(1700*ms)); got != 500*ms {
		t.Errorf("a late event, with a clock that is a little ahead: got %s", got)
	}
}

func TestCompleteMessageLeavesOthersAlone(t *testing.T) {
	for _, message := range []string{
		``, `null`, `[]`, `{"interaction_metadata":null}`, `{"interaction_metadata":{"id":"5","type":2}}`,
		`{"interaction_metadata":{"id":"5","type":3,"user":{}}}`,
		`{"interaction_metadata":{"id":"5","type":2,"user":{}},"interaction":{"id":"5"}}`,
	} {
		event := `{"message":` + message + `}`
		if got, same := CompleteMessage([]byte(event), "message"); !same || string(got) != event {
			t.Errorf("%s became %s", event, got)
		}
	}
}

func TestUserInstall(t *testing.T) {
	for fields, want := range map[string][2]bool{
		`{"0":"7"},"member":{"permissions":"0"}`:         {false, false},
		`{"0":"7","1":"8"},"member":{"permissions":"0"}`: {false, false},
		`{"1":"8"}`: {true, false},
		`{"1":"8"},"member":{"permissions":"1125899906842624"}`: {true, false},
		`{"1":"8"},"member":{"permissions":"2048"}`:             {true, true},
	} {
		in := Parse([]byte(`{"authorizing_integration_owners":` + fields + `}`))
		if got := [2]bool{in.UserInstall, in.OnlyPrivate}; got != want {
			t.Errorf("%s: got %v", fields, got)
		}
	}
}
