package forward

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/internal/base/varint"
)

// The first byte of a request says what is asked of the leader.
const (
	// askEntry proposes an entry. The session (8 bytes), the stream and the sequence number (uvarints) follow, and then
	// the entry.
	askEntry = 1
	// askIndex asks for a linearizable index. Nothing follows.
	askIndex = 2
	// askShared is askEntry for an entry that may wait for those of other nodes.
	askShared = 3
)

// The first byte of an answer is the outcome. It travels in the answer, not as an error of the call, so that the kind
// of error is preserved.
const (
	// gotOK is followed by the index (a uvarint) and the encoded result.
	gotOK = 0
	// gotNotLeader means that the entry was certainly not appended.
	gotNotLeader = 1
	// gotUnknown means that the entry may or may not commit. The error's text follows.
	gotUnknown = 2
	// gotTooLarge means that the leader will never take the entry. The error's text follows.
	gotTooLarge = 3
)

// position is an entry's position among its sender's entries. The entries of a stream are appended in the order of seq,
// which starts at 0 and has no gaps. A sender starts a new stream after an error or a change of leader, and a new
// session each time its process starts.
type position struct {
	session     uint64
	stream, seq uint64
}

var errForward = errors.New("malformed request forwarded to the leader")

// Overhead is the most bytes that a request adds to the entry that it carries.
const Overhead = 1 + 8 + 2*binary.MaxVarintLen64

func encodeEntry(p position, entry []byte) []byte {
	b := make([]byte, 0, len(entry)+Overhead)
	b = append(b, askEntry)
	b = binary.BigEndian.AppendUint64(b, p.session)
	b = binary.AppendUvarint(b, p.stream)
	b = binary.AppendUvarint(b, p.seq)
	return append(b, entry...)
}

// decodeEntry reads what follows the first byte. The entry shares b's memory.
func decodeEntry(b []byte) (position, []byte, error) {
	if len(b) < 8 {
		return position{}, nil, errForward
	}
	d := varint.Reader{Rest: b[8:]}
	p := position{session: binary.BigEndian.Uint64(b), stream: d.Uint(64), seq: d.Uint(64)}
	if d.Bad {
		return position{}, nil, errForward
	}
	return p, d.Rest, nil
}

// encodeOutcome turns the outcome of a proposal, or of a read, into an answer.
func encodeOutcome(index uint64, res []byte, err error) []byte {
	switch {
	case err == nil:
		b := append(make([]byte, 0, len(res)+1+binary.MaxVarintLen64), gotOK)
		return append(binary.AppendUvarint(b, index), res...)
	case errors.Is(err, consensus.ErrTooLarge):
		return append([]byte{gotTooLarge}, err.Error()...)
	case consensus.NotAppended(err):
		return []byte{gotNotLeader}
	default:
		return append([]byte{gotUnknown}, err.Error()...)
	}
}

// decodeOutcome decodes an answer. A malformed answer is an unknown outcome.
func decodeOutcome(b []byte) (index uint64, res []byte, err error) {
	if len(b) == 0 {
		return 0, nil, consensus.Unknown(errForward)
	}
	switch b[0] {
	case gotOK:
		d := varint.Reader{Rest: b[1:]}
		index = d.Uint(64)
		if d.Bad {
			return 0, nil, consensus.Unknown(errForward)
		}
		return index, d.Rest, nil
	case gotNotLeader:
		return 0, nil, fmt.Errorf("the node that the request was forwarded to is %w", consensus.ErrNotLeader)
	case gotTooLarge:
		return 0, nil, fmt.Errorf("%w (reported by the leader): %s", consensus.ErrTooLarge, b[1:])
	case gotUnknown:
		return 0, nil, fmt.Errorf("%w (reported by the leader): %s", consensus.ErrUnknownOutcome, b[1:])
	default:
		return 0, nil, consensus.Unknown(errForward)
	}
}
