package errpattern

import "regexp"

// OutOfMemory begins the reason for the end of a worker's process that has lacked memory.
const OutOfMemory = "out of memory"

// The reasons for such an end, each with its cure. They quote nothing that the process has printed.
const (
	HeapFull = OutOfMemory + ": the JavaScript heap is full; raise its limit with " +
		"`botnode env set NODE_OPTIONS=--max-old-space-size=MEGABYTES`" + cureOfLeak
	KilledForMemory = OutOfMemory + ": the kernel has killed the process" + cureOfShortage + cureOfLeak
	memoryError     = OutOfMemory + ": Python has raised MemoryError" + cureOfShortage + cureOfLeak

	cureOfShortage = "; add memory or swap, or raise the limit of the service or container"
	cureOfLeak     = ". If the bot leaks memory, `botnode config set worker_max_memory=SIZE` restarts it in time"
)

// These match the reason for an exit whose last line is an exception for lack of memory.
var (
	endsInMemoryError = regexp.MustCompile(`^exit status \d+: (.* \| )?([\w.]+\._Array)?MemoryError(: [^|]*)?$`)
	endsInFullThread  = regexp.MustCompile(`^exit status \d+: (.* \| )?Error \[ERR_WORKER_OUT_OF_MEMORY\][^|]*$`)
)

// NameLackOfMemory replaces the reason for a process's end if it quotes an exception for lack of memory.
func NameLackOfMemory(why string) string {
	switch {
	case endsInMemoryError.MatchString(why):
		return memoryError
	case endsInFullThread.MatchString(why):
		return HeapFull
	}
	return why
}
