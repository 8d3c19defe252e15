package transcript

import (
	"slices"
	"strings"

	"go.uber.org/zap/zapcore"
)

// routineFields are the log fields that are of no use for a bot in a test or under `botnode dev`.
var routineFields = []string{"node", "bot", "pos", "shard", "guild", "last_at"}

// Log shortens an entry of the log for a bot's author: it drops routine fields, and turns a panic's stack into lines.
func Log(e zapcore.Entry, fields []zapcore.Field) (zapcore.Entry, []zapcore.Field) {
	var kept []zapcore.Field
	for _, f := range fields {
		if f.Key == "stack" {
			bytes, _ := f.Interface.([]byte)
			e.Stack = ownFrames(f.String + string(bytes))
		} else if !slices.Contains(routineFields, f.Key) {
			kept = append(kept, f)
		}
	}
	return e, kept
}

// caller marks the first frame of a stack that belongs to package shard, which calls the handlers.
const caller = "\ngithub.com/botnode/botnode/shard."

// ownFrames returns the frames of a stack from the panic down to the handler.
func ownFrames(stack string) string {
	if _, below, found := strings.Cut(stack, "\npanic("); found {
		if frames := strings.SplitN(below, "\n", 3); len(frames) == 3 { // a frame has two lines
			stack = frames[2]
		}
	}
	stack, _, _ = strings.Cut(stack, caller)
	lines := strings.Split(strings.TrimSpace(stack), "\n")
	for len(lines) > 2 && isPlumbing(lines[len(lines)-2]) {
		lines = lines[:len(lines)-2]
	}
	return strings.Join(lines, "\n")
}

func isPlumbing(function string) bool {
	const module = "github.com/botnode/botnode"
	return strings.HasPrefix(function, module+".") || strings.HasPrefix(function, module+"/internal/")
}
