package fsm

import (
	"slices"
	"testing"
)

// One Done with further handlers must do what one for each of them does, in any order and with repeats.
func TestDoneOfSeveralHandlersIsOneOfEach(t *testing.T) {
	handlers := []string{"a", "b", "c", "d"}
	list := []Interest{{Type: "MESSAGE_CREATE", Handlers: handlers}}
	for _, acks := range [][][]string{
		{{"a", "b", "c", "d"}},
		{{"d", "b"}, {"c", "a"}},
		{{"a", "b"}, {"a", "b"}, {"b", "d"}},
		{{"c"}, {"unknown", "a", "a"}},
	} {
		together, apart := setup(t), setup(t)
		for _, b := range []*bench{together, apart} {
			b.must(&Interests{Bot: testBot, Rev: 1, List: list})
			b.must(events(1, 1, message(2, 40), message(3, 40)))
		}
		for _, names := range acks {
			stranger, all := done(1, names[0], mike), done(1, names[0], joe)
			stranger.Also, all.Also = handlers, names[1:]
			if r := together.do(stranger, all)[0]; r.Code != Fenced {
				t.Errorf("%v: another node's acknowledgement: %+v", acks, r)
			}
			for _, name := range names {
				apart.do(done(1, name, joe))
			}
			if together.state.Digest() != apart.state.Digest() || together.bot().Backlog() != apart.bot().Backlog() {
				t.Errorf("%v: the states differ after %v", acks, names)
			}
		}
		if next, _ := together.bot().Entry(shard0, 2); !slices.Equal(next.Handlers, handlers) {
			t.Errorf("%v: the next entry has the handlers %v", acks, next.Handlers)
		}
	}
}

// A repeat would write twice if only one of its handlers were left.
func TestDoneOfSeveralHandlersHasNoWrites(t *testing.T) {
	b := setup(t)
	b.must(events(1, 1, message(2, 40)))
	d := done(1, "log", joe)
	d.Also, d.Writes = []string{"ping"}, []KVChange{{Key: "count", Add: 1}}
	if r := b.do(d)[0]; r.Code != Malformed {
		t.Errorf("the result is %+v", r)
	}
}
