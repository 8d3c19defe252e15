package terminal

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/internal/base/plural"
)

// BytesText writes a size for people.
func BytesText(n uint64) string {
	if n < 1024 {
		return strconv.FormatUint(n, 10) + " B"
	}
	v := float64(n) / 1024
	unit := 0
	for v >= 1024 && unit < 3 {
		v /= 1024
		unit++
	}
	if v < 10 {
		return fmt.Sprintf("%.1f %ciB", v, "KMGT"[unit])
	}
	return fmt.Sprintf("%.0f %ciB", v, "KMGT"[unit])
}

// DurationText writes a length of time for people, in its two largest units.
func DurationText(d time.Duration) string {
	switch {
	case d < time.Second:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	case d < time.Minute:
		return fmt.Sprintf("%.1f s", d.Seconds())
	case d < time.Hour:
		return fmt.Sprintf("%dm%02ds", int(d.Minutes()), int(d.Seconds())%60)
	case d < 24*time.Hour:
		return fmt.Sprintf("%dh%02dm", int(d.Hours()), int(d.Minutes())%60)
	}
	return fmt.Sprintf("%dd%02dh", int(d.Hours())/24, int(d.Hours())%24)
}

// OrDash returns s, or a dash for an empty cell.
func OrDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

// FewPaths lists the first few paths, and counts the rest.
func FewPaths(paths []string) string {
	const few = 5
	if len(paths) > few {
		return fmt.Sprintf("%s and %d more", strings.Join(paths[:few], ", "), len(paths)-few)
	}
	return strings.Join(paths, ", ")
}

// AmountText gives a number of files and their size.
func AmountText(files int, size int64) string {
	return plural.Of(files, "file") + ", " + BytesText(uint64(size))
}
