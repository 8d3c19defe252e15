package inherited

import (
	"context"
	"runtime/pprof"
	"testing"
)

func TestValueFollowsGoroutines(t *testing.T) {
	var v, other Value[string]
	want := func(where string, got, want *string) {
		t.Helper()
		if got != want {
			t.Errorf("%s: %v, want %v", where, got, want)
		}
	}
	label, outer, inner := pprof.Labels("step", "same"), new("outer"), new("inner")
	ask, answers := make(chan struct{}), make(chan *string)
	answer := func() {
		<-ask
		answers <- v.Get()
	}
	go answer()
	ctx, restoreOuter := v.Set(t.Context(), label, outer)
	ask <- struct{}{}
	want("a goroutine that was started before", <-answers, nil)
	want("another Value", other.Get(), nil)

	_, restoreInner := v.Set(ctx, label, inner)
	want("nested", v.Get(), inner)
	go func() { go answer() }()
	restoreInner()
	ask <- struct{}{}
	want("a goroutine's goroutine", <-answers, inner)

	pprof.Do(ctx, pprof.Labels("own", "label"), func(context.Context) {})
	want("after labels of its own", v.Get(), outer)
	restoreOuter()
	want("at the end", v.Get(), nil)
}
