package consensus

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/botnode/botnode/internal/base/varint"
)

// reportVersion is the first byte of an encoded report.
const reportVersion = 1

// maxIDBytes bounds a node's id on the wire.
const maxIDBytes = 255

var errReport = errors.New("malformed leader election message from another node")

// encode appends: version, term, last term, last index (each a uvarint), then leader and voter (length, bytes).
func (a report) encode() []byte {
	b := []byte{reportVersion}
	b = binary.AppendUvarint(b, a.Term)
	b = binary.AppendUvarint(b, a.LastTerm)
	b = binary.AppendUvarint(b, a.LastIndex)
	for _, id := range []string{a.Leader, a.Voter} {
		b = binary.AppendUvarint(b, uint64(len(id)))
		b = append(b, id...)
	}
	return b
}

// decodeReport reads what encode wrote. It refuses trailing bytes.
func decodeReport(b []byte) (report, error) {
	if len(b) == 0 || b[0] != reportVersion {
		return report{}, fmt.Errorf("%w: unknown version", errReport)
	}
	d := varint.Reader{Rest: b[1:]}
	r := report{Term: d.Uint(64), LastTerm: d.Uint(64), LastIndex: d.Uint(64), Leader: d.Text(), Voter: d.Text()}
	if d.Bad || len(d.Rest) != 0 || r.Leader == "" || r.Voter == "" || max(len(r.Leader), len(r.Voter)) > maxIDBytes {
		return report{}, errReport
	}
	return r, nil
}
