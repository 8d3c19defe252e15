package recordfile

import (
	"crypto/cipher"
	"encoding/binary"
	"io"
)

// HeaderSize is the size of a frame's header: a byte for the frame's kind, and 4 bytes with the length of the encrypted
// content that follows.
const HeaderSize = 5

// AppendFrame appends a frame with the content plain to dst. The cipher has to draw its own nonces.
func AppendFrame(dst []byte, c cipher.AEAD, kind byte, plain []byte) []byte {
	start := len(dst)
	dst = c.Seal(append(dst, kind, 0, 0, 0, 0), nil, plain, []byte{kind})
	binary.LittleEndian.PutUint32(dst[start+1:], uint32(len(dst)-start-HeaderSize))
	return dst
}

// FrameSize returns the size of the whole frame that begins with a header.
func FrameSize(header []byte) int64 {
	return HeaderSize + int64(binary.LittleEndian.Uint32(header[1:]))
}

// OpenFrame appends a frame's content to dst. It fails if the frame is damaged, of another kind, or was encrypted with
// another key.
func OpenFrame(dst []byte, c cipher.AEAD, kind byte, frame []byte) ([]byte, error) {
	if len(frame) < HeaderSize {
		return nil, io.ErrUnexpectedEOF
	}
	return c.Open(dst, nil, frame[HeaderSize:], []byte{kind})
}
