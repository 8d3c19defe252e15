package remote

import (
	"bufio"
	"context"
	"io"

	"github.com/botnode/botnode/cli/terminal"
)

// EachPage reads a list page by page, each within ReadTimeout, and passes the pages to show. The first call of read
// gets the zero cursor. A page is the last when read returns the zero cursor as next.
func EachPage[T any, C comparable](
	ctx context.Context, read func(ctx context.Context, cursor C) (page []T, next C, err error),
	show func(page []T, last bool) error,
) error {
	var cursor, zero C
	for {
		once, cancel := context.WithTimeout(ctx, ReadTimeout)
		page, next, err := read(once, cursor)
		cancel()
		if err != nil {
			return err
		}
		last := next == zero
		if err := show(page, last); err != nil || last {
			return err
		}
		cursor = next
	}
}

// JSONArray returns a function that prints pages as one JSON array, formatted as by PrintJSON.
func JSONArray[T any](p *terminal.Printer) func(items []T, last bool) error {
	sep := "["
	return func(items []T, last bool) error {
		out := bufio.NewWriter(p.Out)
		enc := p.JSONEncoder(newlineTrimmer{out})
		enc.SetIndent("  ", "  ")
		for _, it := range items {
			_, _ = out.WriteString(sep + "\n  ") // Flush reports the error
			if err := enc.Encode(it); err != nil {
				return err
			}
			sep = ","
		}
		switch {
		case last && sep == "[":
			_, _ = out.WriteString("[]\n")
		case last:
			_, _ = out.WriteString("\n]\n")
		}
		return out.Flush()
	}
}

// newlineTrimmer drops the newline that an encoder writes after each object.
type newlineTrimmer struct{ w io.Writer }

func (c newlineTrimmer) Write(b []byte) (int, error) {
	n, err := c.w.Write(b[:max(0, len(b)-1)])
	return n + 1, err
}
