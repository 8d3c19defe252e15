package fsm

import "testing"

// TestStoredReasonsAreReworded quotes the stored texts, since changing one would make versions diverge.
func TestStoredReasonsAreReworded(t *testing.T) {
	for stored, want := range map[string]string{
		"its runner died or fell silent again while it ran alone": "nodes repeatedly crashed or hung " +
			"while handling this event, even when it ran alone",
		"boom; three processes ended while it ran": "boom; the worker crashed three times while handling this event",
		"joe: its node has ended":                  "joe: the node that ran the worker went down",
		"":                                         "",
	} {
		letter, consumer := DeadLetter{Err: stored}, Consumer{Why: stored}
		if letter.Reason() != want || consumer.LastCrash() != want {
			t.Errorf("%q is shown as %q and %q, want %q", stored, letter.Reason(), consumer.LastCrash(), want)
		}
	}
}
