package backup

import "testing"

func TestHeapLimitLeavesRoomForTheProgram(t *testing.T) {
	for memory, want := range map[int64]int64{100: 50, 200: 140, 600: 540, 4000: 3600} {
		if got := HeapLimitFor(memory<<20) >> 20; got != want {
			t.Errorf("with %d MiB, the heap gets %d MiB, want %d", memory, got, want)
		}
	}
}
