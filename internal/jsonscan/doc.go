// Package jsonscan slices raw JSON without decoding it.
//
// Every event passes through it several times (envelope on the owner, ids and
// members at apply), so it allocates nothing: what it returns are slices of its
// input. A caller that keeps one must copy it, or a small value pins its frame.
//
// On any input the scanner terminates, never panics, never recurses, and reports truncation. Only
// Frame validates. The other functions check the structure of the level that they walk, and below
// it only balance brackets and quotes. A session's owner validates a frame once, before proposing
// it; after that the bytes are trusted to be JSON, but not to have any particular shape.
//
// On input that encoding/json accepts, this package agrees with it, including on duplicates (the
// last one wins). Unlike there, names are case-sensitive.
package jsonscan
