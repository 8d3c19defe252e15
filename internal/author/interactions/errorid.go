package interactions

import (
	"fmt"
	"hash/crc32"
	"strconv"
)

// ErrorID returns the id that the user of a failed interaction is shown. It adds a checksum to the position, since a
// search of the log for a small number alone finds too much.
func ErrorID(pos, interaction uint64) string {
	sum := crc32.ChecksumIEEE(strconv.AppendUint(nil, interaction, 10))
	return fmt.Sprintf("%d-%04x", pos, sum&0xffff)
}
