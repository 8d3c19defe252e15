package link

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/internal/author/crontab"
	"github.com/botnode/botnode/internal/input/userinput"
)

// The keys of a bot's configuration that restart its worker.
const (
	KeyMaxMemory = "worker_max_memory"
	KeyRestartAt = "worker_restart_at"
)

// LeastMaxMemory is the lowest value of KeyMaxMemory. A lower one is most likely a size without its unit.
const LeastMaxMemory = 1 << 20

// offWords remove one of these keys. Tools for YAML 1.1 turn off into false.
var offWords = []string{"off", "default", "false"}

// ParseMaxMemory reads a value of KeyMaxMemory, such as 500MiB, pm2's 500M, or a number of bytes. It returns 0 for off.
func ParseMaxMemory(value string) (bytes int64, err error) {
	if slices.Contains(offWords, value) {
		return 0, nil
	}
	bytes, err = userinput.Size(value, 1)
	if err != nil || (bytes != 0 && bytes < LeastMaxMemory) {
		return 0, fmt.Errorf("invalid size %q: must be off, or at least 1MiB with a unit, as in 500MiB or 1G", value)
	}
	return bytes, nil
}

// MaxMemoryText returns a text that ParseMaxMemory reads as exactly that many bytes.
func MaxMemoryText(bytes int64) string {
	units := []struct {
		name string
		size int64
	}{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"GB", 1e9}, {"MB", 1e6}, {"KiB", 1 << 10}}
	for _, unit := range units {
		if bytes%unit.size == 0 {
			return strconv.FormatInt(bytes/unit.size, 10) + unit.name
		}
	}
	return strconv.FormatInt(bytes, 10)
}

// MemoryText writes a measurement, rounded up to whole MiB.
func MemoryText(bytes uint64) string { return fmt.Sprintf("%dMiB", (bytes+1<<20-1)>>20) }

const restartAtForm = `give minute, hour, day, month and weekday in quotes, such as "0 4 * * *" for 04:00 UTC, ` +
	`or "CRON_TZ=Europe/Berlin 0 4 * * *", or give off`

// ParseRestartAt reads a value of KeyRestartAt, and returns the form that is stored, which crontab.Parse reads. It
// returns "" for off. Like pm2, it accepts 7 for Sunday, and a first field for the second, which it drops.
func ParseRestartAt(value string) (string, error) {
	if slices.Contains(offWords, value) {
		return "", nil
	}
	var zone []string
	fields := strings.Fields(value)
	if len(fields) > 0 && strings.Contains(fields[0], "TZ=") {
		zone, fields = fields[:1], fields[1:]
	}
	if len(fields) == 6 {
		if second, err := strconv.ParseUint(fields[0], 10, 8); err != nil || second > 59 {
			return "", fmt.Errorf("invalid schedule %q: the first of six fields is the second, and a bot is "+
				"restarted at most once a minute; %s", value, restartAtForm)
		}
		fields = fields[1:]
	}
	if len(fields) == 5 {
		fields[4] = sundayAsZero(fields[4])
	}
	spec := strings.Join(slices.Concat(zone, fields), " ")
	if err := checkSchedule(spec); err != nil {
		return "", fmt.Errorf("invalid schedule %q: %w; %s", value, err, restartAtForm)
	}
	return spec, nil
}

// sundayAsZero rewrites a list of weekdays in which Sunday is 7.
func sundayAsZero(weekdays string) string {
	days := strings.Split(weekdays, ",")
	for i, day := range days {
		if first, endsOnSunday := strings.CutSuffix(day, "-7"); day == "7" {
			days[i] = "0"
		} else if endsOnSunday {
			days[i] = first + "-6,0"
		}
	}
	return strings.Join(days, ",")
}

func checkSchedule(spec string) error {
	if strings.Contains(spec, "@every") {
		return errors.New("@every names no time of day")
	}
	if strings.Contains(spec, "TZ=Local ") {
		return errors.New("the machines' own zones may differ")
	}
	times, err := crontab.Parse(spec)
	if err != nil {
		return err
	}
	if leapYear := time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC); times.Next(leapYear).IsZero() {
		return errors.New("no month has that day")
	}
	return nil
}

// NextRestart returns the first time of a stored KeyRestartAt after a time, both in Unix milliseconds, or 0 for none.
func NextRestart(spec string, after int64) int64 {
	times, err := crontab.Parse(spec)
	if err != nil { // the key isn't set
		return 0
	}
	return max(times.Next(time.UnixMilli(after)).UnixMilli(), 0)
}
