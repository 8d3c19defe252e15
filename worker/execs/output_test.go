package execs

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/admin/api"
)

func TestOutputWaitsForItsReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := newOutput(false)
		printed := 0
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go func() {
			for out.awaitRoom(ctx); ctx.Err() == nil; out.awaitRoom(ctx) {
				out.add(api.ExecStdout, make([]byte, maxBuffered/2))
				printed++
			}
		}()
		for _, step := range []struct {
			after           uint64
			chunks, printed int
		}{{0, 2, 2}, {0, 2, 2}, {1, -1, 3}, {3, -1, 5}} {
			synctest.Wait()
			got := out.read(ctx, step.after, true)
			synctest.Wait()
			hasOtherChunks := step.chunks >= 0 && len(got.Chunks) != step.chunks
			if hasOtherChunks || printed != step.printed {
				t.Fatalf("%+v: %d chunks, %d printed", step, len(got.Chunks), printed)
			}
		}
	})
}

func TestSharedOutputKeepsItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := newOutput(true)
		for _, letter := range []string{"a", "b", "c"} {
			out.add(api.ExecStdout, []byte(strings.Repeat(letter, maxBuffered/3)))
		}
		began := time.Now()
		if got := out.read(t.Context(), 99, true); len(got.Chunks) != 0 || time.Since(began) != pollWait {
			t.Errorf("beyond the end: %d chunks after %v", len(got.Chunks), time.Since(began))
		}
		out.close(api.ExecEnd{ExitCode: 4})
		got := out.read(t.Context(), 0, true)
		if len(got.Chunks) != 2 || got.Chunks[0].Data[0] != 'b' || got.Next != 3 || got.End.ExitCode != 4 {
			t.Errorf("%d chunks, next %d, end %+v", len(got.Chunks), got.Next, got.End)
		}
	})
}
