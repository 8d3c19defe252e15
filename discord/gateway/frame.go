package gateway

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// MaxDepth is how deep a payload may nest before it is marked Deep. Discord's payloads nest about a dozen
// levels; recursing through 256 is still cheap.
const MaxDepth = 256

// stdlibDepth is the nesting limit of encoding/json.
const stdlibDepth = 10000

// ErrMalformed is the reason of a Closure whose frame was not a gateway payload.
var ErrMalformed = errors.New("malformed frame")

// frame is a payload whose envelope was read. Its slices belong to the reader.
type frame struct {
	in     Input
	op     discord.Opcode
	seq    int64
	data   []byte
	deep   bool
	fields []jsonscan.Field // the fields of data, if known
}

// null stands in for a payload's field d if that is absent, so that the data of every event is JSON.
var null = []byte("null")

// parseFrame reads one decoded message. After an error the stream cannot be trusted: skipping a frame
// without a readable sequence number would leave an unnoticed hole. It reuses the memory of fields.
func parseFrame(msg []byte, fields []jsonscan.Field) (frame, error) {
	var f frame
	env, fields, usual := jsonscan.Frame(msg, fields)
	if !usual {
		var err error
		if env, err = jsonscan.Envelope(msg); err != nil {
			return frame{}, fmt.Errorf("%w: %w", ErrMalformed, err)
		}
		if f.deep, err = validate(msg); err != nil {
			return frame{}, err
		}
		fields = nil
	}
	f.op = discord.Opcode(env.Op)
	f.seq = env.Seq
	f.data = env.Data
	f.fields = fields
	if f.data == nil {
		f.data = null
	}
	switch f.op {
	case discord.OpDispatch:
		if !env.HasSeq || env.Seq < 0 {
			return frame{}, fmt.Errorf("%w: event has no sequence number", ErrMalformed)
		}
		f.in = Input{Kind: InDispatch, Type: intern(env.Type)}
	case discord.OpHello:
		f.in = Input{Kind: InHello, Interval: helloInterval(f.data)}
	case discord.OpInvalidSession:
		// Anything but true counts as false, so a session is resumed only if Discord says that it can be.
		resumable, _ := jsonscan.Bool(f.data)
		f.in = Input{Kind: InInvalid, Resumable: resumable}
	case discord.OpHeartbeat:
		f.in.Kind = InBeatRequest
	case discord.OpReconnect:
		f.in.Kind = InReconnect
	case discord.OpHeartbeatACK:
		f.in.Kind = InAck
	default:
		if env.Op < 0 {
			return frame{}, fmt.Errorf("%w: no opcode", ErrMalformed)
		}
		f.in.Kind = InOther
	}
	return f, nil
}

// validate checks that msg is JSON, once for the whole cluster, and tells
// whether it nests too deep. gjson's validator recurses, so depth comes first.
func validate(msg []byte) (deep bool, err error) {
	// With so few opening brackets it cannot nest too deep, and counting them is far cheaper than tracking the depth.
	if bytes.Count(msg, []byte{'{'})+bytes.Count(msg, []byte{'['}) <= MaxDepth {
		return false, valid(gjson.ValidBytes(msg))
	}
	err = jsonscan.Depth(msg, MaxDepth)
	if err == nil {
		return false, valid(gjson.ValidBytes(msg))
	}
	if !errors.Is(err, jsonscan.ErrTooDeep) {
		return false, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	if jsonscan.Depth(msg, stdlibDepth) == nil {
		return true, valid(json.Valid(msg))
	}
	// No validator here handles more levels without recursion. Balanced brackets must do: such an event is
	// stored as bytes and never parsed.
	if err := jsonscan.Depth(msg, math.MaxInt); err != nil {
		return true, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return true, nil
}

func valid(ok bool) error {
	if !ok {
		return fmt.Errorf("%w: not JSON", ErrMalformed)
	}
	return nil
}

// helloInterval is the heartbeat interval of a HELLO, or 0 if it has none. An integer is capped at
// MaxInt32 ms; a larger float counts as none.
func helloInterval(d []byte) time.Duration {
	if len(d) == 0 || d[0] != '{' {
		return 0
	}
	raw := jsonscan.Get(d, "heartbeat_interval")
	ms, ok := jsonscan.Int(raw)
	if !ok {
		// A server that writes 41250.0 is odd, not wrong.
		f := gjson.ParseBytes(raw)
		if f.Type != gjson.Number || f.Num > math.MaxInt32 {
			return 0
		}
		ms = int64(f.Num)
	}
	if ms <= 0 {
		return 0
	}
	return time.Duration(min(ms, math.MaxInt32)) * time.Millisecond
}

// types holds one string for each documented event name. It is never modified.
var types = func() map[string]string {
	m := make(map[string]string)
	for _, name := range discord.AllEvents() {
		m[name] = name
	}
	return m
}()

// intern turns an event name into a string without an allocation if it is known.
func intern(name []byte) string {
	if s, ok := types[string(name)]; ok {
		return s
	}
	return string(name)
}
