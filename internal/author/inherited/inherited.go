// Package inherited attaches a value to a goroutine, so that the goroutines which it starts inherit the value.
//
// A context would be the usual way to pass a value on. But a handler sends its requests through methods that take no
// context, such as disgo's, and the requests may come from several steps at once. The only thing that Go passes on to a
// new goroutine is its set of profiler labels. So the address of that set serves as the key of the value. The labels
// themselves are never read.
package inherited

import (
	"context"
	"runtime/pprof"
	"sync"
	"unsafe"
)

// The runtime keeps these two functions for such use, with their signatures (go.dev/issue/67401).

//go:linkname currentLabels runtime/pprof.runtime_getProfLabel
func currentLabels() unsafe.Pointer

//go:linkname setLabels runtime/pprof.runtime_setProfLabel
func setLabels(labels unsafe.Pointer)

// Value holds a *T for each goroutine that has set or inherited one. It releases no *T until it is itself released.
type Value[T any] struct {
	byLabels sync.Map
}

// Set gives the calling goroutine a value until it calls restore. Goroutines that it starts meanwhile keep the value. A
// goroutine that sets profiler labels of its own loses the value, until it goes back to the labels of the returned
// context.
func (v *Value[T]) Set(ctx context.Context, label pprof.LabelSet, value *T) (_ context.Context, restore func()) {
	before := currentLabels()
	ctx = pprof.WithLabels(ctx, label)
	pprof.SetGoroutineLabels(ctx)
	v.byLabels.Store(currentLabels(), value)
	return ctx, func() { setLabels(before) }
}

// Get returns the calling goroutine's value, or nil.
func (v *Value[T]) Get() *T {
	found, _ := v.byLabels.Load(currentLabels())
	value, _ := found.(*T)
	return value
}
