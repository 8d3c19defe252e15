// Package jsonscan slices raw JSON without decoding it.
//
// Every event passes through this package several times: the shard's owner reads its envelope, and every node reads
// its ids and members when the event is applied. So the package allocates nothing, and returns slices of its input. A
// caller that keeps such a slice must copy it, or a small value keeps its whole frame in memory.
//
// On any input the scanner terminates, never panics, never recurses, and reports truncation. Only
// Frame validates. The other functions check the structure of the level that they walk, and below
// it only balance brackets and quotes. A session's owner validates a frame once, before proposing
// it; after that the bytes are trusted to be JSON, but not to have any particular shape.
//
// On input that encoding/json accepts, this package agrees with it, including on duplicates (the
// last one wins). Unlike there, names are case-sensitive.
package jsonscan
