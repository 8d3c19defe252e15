package deepcopy

import (
	"reflect"
	"testing"
	"time"
)

type inner struct{ Name *string }

type outer struct {
	inner
	At    time.Time
	Next  *outer
	List  []inner
	Empty []int
	Spare []int
	Pair  [2]*int
	ByID  map[int]inner
	Any   any
	count int
}

func sample() outer {
	return outer{
		inner: inner{new("a")}, At: time.Unix(1, 0), Next: &outer{inner: inner{new("b")}}, List: []inner{{new("c")}},
		Empty: []int{}, Spare: make([]int, 0, 1), Pair: [2]*int{nil, new(1)}, ByID: map[int]inner{1: {new("d")}},
		Any: []any{inner{new("e")}}, count: 3,
	}
}

func TestCopyIsEqualAndSharesNothing(t *testing.T) {
	t.Parallel()
	original := sample()
	own, ok := Of(original)
	if !ok || !reflect.DeepEqual(own, original) {
		t.Fatalf("the copy is %+v, %v", own, ok)
	}
	*own.Name, *own.Next.Name, *own.List[0].Name, *own.ByID[1].Name, *own.Pair[1] = "x", "x", "x", "x", 9
	*own.Any.([]any)[0].(inner).Name = "x"
	own.Next.count, own.List[0], own.ByID[2], own.Any.([]any)[0] = 9, inner{}, inner{}, nil
	own.Spare = append(own.Spare, 9)
	if !reflect.DeepEqual(original, sample()) || original.Spare[:1][0] != 0 {
		t.Errorf("the original has changed to %+v", original)
	}
}

func TestRefusesWhatItWouldShare(t *testing.T) {
	t.Parallel()
	type hidden struct{ list []int }
	for name, v := range map[string]any{
		"an unexported reference": hidden{[]int{1}},
		"one in a list":           []hidden{{}, {[]int{1}}},
		"one in a map":            map[int]*hidden{1: {[]int{1}}},
		"a function":              func() {},
		"a pointer as a key":      map[*int]int{new(1): 1},
	} {
		if _, ok := Of(v); ok {
			t.Errorf("%s was copied", name)
		}
	}
	if _, ok := Of(hidden{}); !ok {
		t.Error("an unexported reference that is nil was refused")
	}
}
