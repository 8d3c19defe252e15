package logqueue

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// reader keeps what is written, after before has returned nil.
type reader struct {
	text   strings.Builder
	before func() error
}

func (r *reader) Write(b []byte) (int, error) {
	if err := r.before(); err != nil {
		return 0, err
	}
	return r.text.Write(b)
}

func newQueue(before func() error) (*Queue, *strings.Builder) {
	r := &reader{before: before}
	return &Queue{Out: r, Notice: func(n int) []byte { return fmt.Appendf(nil, "%d dropped\n", n) }}, &r.text
}

// line has 1 KiB.
func line(i int) string { return fmt.Sprintf("%1023d\n", i) }

func TestAReaderThatStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reads := make(chan error)
		q, got := newQueue(func() error { return <-reads })
		fmt.Fprintln(q, "first")
		synctest.Wait()
		q.Flush() // gives up
		want := []string{"first\n", "10 dropped\n"}
		for i := range maxWaiting>>10 + 10 {
			fmt.Fprint(q, line(i))
			if i >= 10 {
				want = append(want, line(i))
			}
		}
		close(reads)
		q.Flush()
		if got.String() != strings.Join(want, "") || q.Dropped() != 10 {
			t.Errorf("%d dropped, %d bytes: %.30q", q.Dropped(), got.Len(), got)
		}
	})
}

func TestASlowReaderGetsTheLastLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, got := newQueue(func() error {
			<-time.After(90 * time.Millisecond)
			return nil
		})
		for i := range 1000 {
			fmt.Fprint(q, line(i))
		}
		q.Flush()
		written := strings.Count(got.String(), "\n") - 1 // one is the notice
		if !strings.HasSuffix(got.String(), line(999)) || written+q.Dropped() != 1000 {
			t.Errorf("%d written, %d dropped", written, q.Dropped())
		}
	})
}

func TestRefusedLinesAreCounted(t *testing.T) {
	err := io.ErrShortWrite
	q, got := newQueue(func() error { return err })
	q.Direct = true
	fmt.Fprintln(q, "a")
	fmt.Fprintln(q, "b")
	err = nil
	fmt.Fprintln(q, "c")
	fmt.Fprintln(q, "d")
	if got.String() != "2 dropped\nc\nd\n" {
		t.Errorf("%q", got)
	}
}
