package gateway

// chunkSize is how much an arena allocates at once. It bounds the memory that one small, long-lived event can pin.
const chunkSize = 32 << 10

// arena copies the payloads of small events into shared chunks: one allocation for about thirty events, instead of one
// for each. The garbage collector frees a chunk when none of its slices is in use any more.
type arena struct{ free []byte }

// copy returns a part of a message in memory that nothing else will write to.
func (a *arena) copy(b []byte) []byte {
	if len(b) > keepCapacity {
		return b // a buffer this large is never reused, so no copy is needed
	}
	if len(b) > chunkSize/4 {
		return append(make([]byte, 0, len(b)), b...)
	}
	if len(b) > len(a.free) {
		a.free = make([]byte, chunkSize)
	}
	n := copy(a.free, b)
	out := a.free[:n:n]
	a.free = a.free[n:]
	return out
}
