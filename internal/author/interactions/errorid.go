package interactions

import (
	"fmt"
	"hash/crc32"
	"strconv"
)

// ErrorID returns the id that the user of a failed interaction is shown. It is the journal position with a checksum,
// because a search of the log for a small number alone would find too much.
func ErrorID(pos, interaction uint64) string {
	sum := crc32.ChecksumIEEE(strconv.AppendUint(nil, interaction, 10))
	return fmt.Sprintf("%d-%04x", pos, sum&0xffff)
}
