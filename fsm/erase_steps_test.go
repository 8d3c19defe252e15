package fsm

import (
	"fmt"
	"testing"
)

func TestEraseResultsOfSteps(t *testing.T) {
	b := newErasing(t)
	dead := func(pos uint64, result string) {
		step := Answer{Name: fmt.Sprint(pos), Status: StatusStep, Body: []byte(result)}
		b.must(&RememberAnswers{Bot: testBot, Pos: pos, Answers: []Answer{step}})
		b.kill(pos, "failed")
	}
	dead(b.say(1, 40, ann, "a", ""), "ann-asked")
	dead(b.say(2, 40, bob, "b", `,"referenced_message":`+b.text(90, 40, ann, "c", "")), "ann-quoted")
	dead(b.say(3, 40, bob, "d", ""), fmt.Sprintf("ann-named <@%d>", ann))
	dead(b.say(4, 40, bob, "e", ""), "bob-asked")
	b.holds(true, "ann-asked", "ann-quoted", "ann-named")
	b.must(&Erase{N: 1, Subject: Subject{User: ann}})
	b.sweep()
	b.holds(false, "ann-asked", "ann-quoted", "ann-named")
	b.holds(true, "bob-asked")
}
