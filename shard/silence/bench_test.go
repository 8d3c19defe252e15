package silence

import "testing"

// BenchmarkHear is what an event costs each node.
func BenchmarkHear(b *testing.B) {
	w := New()
	kinds := []string{"MESSAGE_CREATE", "MESSAGE_CREATE", "MESSAGE_CREATE", "TYPING_START"}
	i := 0
	for b.Loop() {
		w.Of(at(i/64%16)).Record(int64(i/1_000_000), 1, kinds[i%4], uint64(i)*7919)
		i++
	}
}
