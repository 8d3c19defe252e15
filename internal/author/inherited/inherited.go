// Package inherited gives a goroutine a value that the goroutines which it starts have too.
//
// A context would be the usual way. But a handler sends its requests through methods that take none, such as disgo's,
// and they may come from several steps at once. The only thing that Go passes on to a new goroutine is its set of
// profiler labels, so the address of that set stands for the value. Its contents are never read.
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

// Value holds a *T for some goroutines. It keeps each *T for as long as it exists itself.
type Value[T any] struct {
	byLabels sync.Map
}

// Set gives the calling goroutine a value until it calls restore. Goroutines that it starts meanwhile keep the value.
// One that sets profiler labels of its own has none until it goes back to those of the returned context.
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
