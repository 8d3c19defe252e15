// Package cleanup releases resources in the reverse order of their acquisition.
package cleanup

import (
	"errors"
	"fmt"
	"slices"
	"sync"
)

// Stack is a list of named cleanups. The zero value is empty. Add must not be called concurrently with any method.
type Stack struct{ steps []func() error }

// Add registers a cleanup. The returned function runs it ahead of its turn. Either way it runs once, and Run reports
// its error.
func (s *Stack) Add(name string, release func() error) (runEarly func()) {
	step := sync.OnceValue(func() error {
		if err := release(); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		return nil
	})
	s.steps = append(s.steps, step)
	return func() { _ = step() }
}

// Run runs all cleanups, the last one first, and joins their errors. Further calls return the same errors.
func (s *Stack) Run() error {
	var errs []error
	for _, step := range slices.Backward(s.steps) {
		errs = append(errs, step())
	}
	return errors.Join(errs...)
}
