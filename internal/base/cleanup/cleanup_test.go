package cleanup

import (
	"errors"
	"io"
	"testing"
)

func TestEachCleanupRunsOnceInReverseOrder(t *testing.T) {
	var s Stack
	order := ""
	add := func(name string, err error) func() {
		return s.Add(name, func() error {
			order += name
			return err
		})
	}
	add("a", nil)
	early := add("b", io.EOF)
	add("c", io.ErrShortWrite)
	early()
	for range 2 {
		err := s.Run()
		if order != "bca" || !errors.Is(err, io.EOF) || err.Error() != "c: short write\nb: EOF" {
			t.Errorf("ran %q, returned %q", order, err)
		}
	}
}
