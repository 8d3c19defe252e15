package trust

import (
	"bufio"
	"bytes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// BackupKey is the key of one epoch that snapshots and backups are encrypted
// with.
type BackupKey struct {
	Epoch uint64
	Key   [KeySize]byte
}

const backupKeyPrefix = "bnbackup"

// Text is the form in which operators keep the key.
func (k BackupKey) Text() string {
	return fmt.Sprintf("%s.%d.%s", backupKeyPrefix, k.Epoch, base64.RawURLEncoding.EncodeToString(k.Key[:]))
}

// String hides the key from logs.
func (k BackupKey) String() string { return fmt.Sprintf("backup key, version %d", k.Epoch) }

// GoString hides the key from logs.
func (k BackupKey) GoString() string { return k.String() }

// ParseBackupKey reads what Text writes.
func ParseBackupKey(text string) (BackupKey, error) {
	var k BackupKey
	parts := strings.Split(strings.TrimSpace(text), ".")
	if len(parts) != 3 || parts[0] != backupKeyPrefix {
		return k, errors.New("not a backup key: get one with `botnode tls backup-key`")
	}
	epoch, err := strconv.ParseUint(parts[1], 10, 64)
	key, keyErr := base64.RawURLEncoding.DecodeString(parts[2])
	if err != nil || keyErr != nil || epoch == 0 || len(key) != KeySize {
		return k, errors.New("the backup key is truncated or mistyped")
	}
	k.Epoch = epoch
	copy(k.Key[:], key)
	return k, nil
}

// An encrypted stream:
//
//	magic[8] version[1] epoch[8] salt[32] | chunks: length[4] (the top bit marks the last) sealed[length]
//
// Each chunk is sealed with AES-256-GCM under a key derived from the backup key and the salt. The nonce is the chunk's
// number; the additional data covers the stream's header and the last-chunk flag. So swapped or dropped chunks and a
// truncated end are detected.
const (
	streamMagic   = "botncryp"
	streamVersion = 1
	streamHead    = len(streamMagic) + 1 + 8 + 32
	streamChunk   = 64 << 10
	lastChunk     = 1 << 31
)

// purposeStream is the purpose with which the key of one stream is derived from the backup key.
const purposeStream = "botnode stream"

// NewWriter returns a writer that encrypts to w. The parameter about is extra data that is authenticated but stored
// elsewhere, such as a file's header, and may be nil. The writer's Close ends the stream, and doesn't close w. Without
// that Close, a reader reports that the end is missing.
func NewWriter(w io.Writer, k BackupKey, about []byte) (io.WriteCloser, error) {
	head := make([]byte, 0, streamHead)
	head = append(head, streamMagic...)
	head = append(head, streamVersion)
	head = binary.BigEndian.AppendUint64(head, k.Epoch)
	head = head[:streamHead]
	_, _ = rand.Read(head[streamHead-32:]) // never fails
	if _, err := w.Write(head); err != nil {
		return nil, err
	}
	return &streamWriter{w: w, box: newStreamBox(k, head, about), buf: make([]byte, 0, streamChunk)}, nil
}

// PlainSize returns how many bytes were written to a stream of size bytes.
func PlainSize(size int64) int64 {
	const overhead = 4 + 16 // a chunk's length and tag
	size -= int64(streamHead)
	chunks := (size + streamChunk + overhead - 1) / (streamChunk + overhead)
	return size - chunks*overhead
}

// streamBox seals and opens the chunks of one stream.
type streamBox struct {
	gcm  cipher.AEAD
	head []byte // the stream's header, followed by the hash of about
	n    uint64 // chunks so far
}

func newStreamBox(k BackupKey, head, about []byte) streamBox {
	sum := sha256.Sum256(about)
	return streamBox{
		gcm: newGCM(derive(k.Key[:], head[streamHead-32:], purposeStream)), head: append(bytes.Clone(head), sum[:]...),
	}
}

// next returns the nonce and the additional data of the next chunk.
func (b *streamBox) next(last bool) (nonce, data []byte) {
	nonce = make([]byte, b.gcm.NonceSize())
	binary.BigEndian.PutUint64(nonce[len(nonce)-8:], b.n)
	b.n++
	data = append(bytes.Clone(b.head), 0)
	if last {
		data[len(data)-1] = 1
	}
	return nonce, data
}

// streamWriter encrypts a stream chunk by chunk.
type streamWriter struct {
	w    io.Writer
	box  streamBox
	buf  []byte
	out  []byte
	err  error
	done bool
}

// Write implements io.Writer.
func (s *streamWriter) Write(b []byte) (int, error) {
	written := 0
	for len(b) > 0 && s.err == nil {
		if len(s.buf) == streamChunk {
			s.flush(false)
		}
		n := min(len(b), streamChunk-len(s.buf))
		s.buf = append(s.buf, b[:n]...)
		b = b[n:]
		written += n
	}
	return written, s.err
}

// flush seals the buffered bytes as one chunk, and writes the chunk.
func (s *streamWriter) flush(last bool) {
	if s.err != nil {
		return
	}
	nonce, data := s.box.next(last)
	size := uint32(len(s.buf) + s.box.gcm.Overhead()) //nolint:gosec // at most streamChunk
	if last {
		size |= lastChunk
	}
	s.out = binary.BigEndian.AppendUint32(s.out[:0], size)
	s.out = s.box.gcm.Seal(s.out, nonce, s.buf, data)
	s.buf = s.buf[:0]
	_, s.err = s.w.Write(s.out)
}

// Close writes the last chunk.
func (s *streamWriter) Close() error {
	if !s.done {
		s.done = true
		s.flush(true)
	}
	return s.err
}

// Errors of encrypted streams.
var (
	// ErrNoKey is returned for a stream whose epoch's key isn't available.
	ErrNoKey = errors.New("the decryption key is not available")
	// ErrDamaged is returned for a stream that was changed or cut off.
	ErrDamaged = errors.New("the encrypted data is damaged or truncated")
)

// StreamEpoch reports whether r starts with an encrypted stream, and the epoch of its key. It consumes nothing.
func StreamEpoch(r *bufio.Reader) (epoch uint64, encrypted bool) {
	b, err := r.Peek(streamHead)
	if err != nil || string(b[:len(streamMagic)]) != streamMagic {
		return 0, false
	}
	return binary.BigEndian.Uint64(b[len(streamMagic)+1:]), true
}

// NewReader decrypts a stream. key returns the key of an epoch, and about must be what the writer was given. Read
// returns only authenticated chunks, but the stream is known to be complete only once Read has returned io.EOF.
func NewReader(r io.Reader, key func(epoch uint64) (BackupKey, bool), about []byte) (io.Reader, error) {
	head := make([]byte, streamHead)
	if _, err := io.ReadFull(r, head); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if string(head[:len(streamMagic)]) != streamMagic {
		return nil, fmt.Errorf("%w: not an encrypted stream", ErrDamaged)
	}
	if v := head[len(streamMagic)]; v != streamVersion {
		return nil, fmt.Errorf("unsupported encryption format %d: this version reads format %d", v, streamVersion)
	}
	epoch := binary.BigEndian.Uint64(head[len(streamMagic)+1:])
	k, ok := key(epoch)
	if !ok {
		return nil, fmt.Errorf("%w (key version %d)", ErrNoKey, epoch)
	}
	return &streamReader{r: r, box: newStreamBox(k, head, about)}, nil
}

// streamReader decrypts a stream chunk by chunk.
type streamReader struct {
	r    io.Reader
	box  streamBox
	in   []byte
	out  []byte // decrypted, not read yet
	last bool
	err  error
}

// Read implements io.Reader.
func (s *streamReader) Read(b []byte) (int, error) {
	for len(s.out) == 0 && s.err == nil {
		s.err = s.fill()
	}
	if len(s.out) == 0 {
		return 0, s.err
	}
	n := copy(b, s.out)
	s.out = s.out[n:]
	return n, nil
}

// fill reads and decrypts the next chunk. It returns io.EOF after the last chunk.
func (s *streamReader) fill() error {
	if s.last {
		return io.EOF
	}
	var size [4]byte
	if _, err := io.ReadFull(s.r, size[:]); err != nil {
		return cutOff(err)
	}
	n := binary.BigEndian.Uint32(size[:])
	s.last = n&lastChunk != 0
	n &^= lastChunk
	if n < uint32(s.box.gcm.Overhead()) || n > uint32(streamChunk+s.box.gcm.Overhead()) { //nolint:gosec // constants
		return ErrDamaged
	}
	if cap(s.in) < int(n) {
		s.in = make([]byte, streamChunk+s.box.gcm.Overhead())
	}
	s.in = s.in[:n]
	if _, err := io.ReadFull(s.r, s.in); err != nil {
		return cutOff(err)
	}
	nonce, data := s.box.next(s.last)
	out, err := s.box.gcm.Open(s.in[:0], nonce, s.in, data)
	if err != nil {
		return ErrDamaged
	}
	s.out = out
	if s.last {
		return trailing(s.r)
	}
	return nil
}

// cutOff turns an end of input before the last chunk into ErrDamaged.
func cutOff(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return ErrDamaged
	}
	return err
}

// trailing returns an error if bytes follow the last chunk.
func trailing(r io.Reader) error {
	var b [1]byte
	switch n, err := r.Read(b[:]); {
	case n > 0:
		return fmt.Errorf("%w: unexpected trailing data", ErrDamaged)
	case err != nil && !errors.Is(err, io.EOF):
		return err
	}
	return nil
}
