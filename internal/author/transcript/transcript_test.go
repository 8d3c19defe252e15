package transcript

import (
	"encoding/json"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/botnode/botnode/discord/sim"
)

func TestNestedComponentsAndPollsAreShown(t *testing.T) {
	const message = `{"poll":{"question":{"text":"Tea?"},"answers":[{"poll_media":{"text":"Yes"}}]},
		"components":[{"type":17,"components":[
			{"type":9,"components":[{"type":10,"content":"Shop"}],
				"accessory":{"type":2,"label":"Web","url":"https://x"}},
			{"type":1,"components":[{"type":5,"custom_id":"who","placeholder":"Who?"}]}]}]}`
	const want = "bot: poll: Tea?\n     poll: Yes\n     Shop\n     [Web] https://x\n     [Who? ...] :click who VALUE"
	if got := Shown(sim.Shown{Kind: sim.ShownMessage, Data: json.RawMessage(message)}, ""); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

func TestAPanicShowsTheBotsOwnFrames(t *testing.T) {
	const own = "github.com/botnode/botnode.(*KV).Get()\n\tstore.go:1\nmain.pay()\n\tmain.go:7"
	const stack = "goroutine 5 [running]:\nruntime/debug.Stack()\n\tstack.go:26\npanic({0x1})\n\tpanic.go:860\n" + own +
		"\ngithub.com/botnode/botnode.(*Bot).route()\n\tcommands.go:110" +
		"\ngithub.com/botnode/botnode/internal/author/drafts.(*Turn).handle()\n\thandle.go:57" +
		"\ngithub.com/botnode/botnode/shard.(*execution).protect()\n\texecution.go:401\n"
	for _, field := range []zapcore.Field{zap.ByteString("stack", []byte(stack)), zap.String("stack", stack)} {
		e, fields := Log(zapcore.Entry{}, []zapcore.Field{zap.String("node", "a"), field, zap.String("panic", "x")})
		if e.Stack != own || len(fields) != 1 || fields[0].Key != "panic" {
			t.Errorf("fields %v, and the stack:\n%s", fields, e.Stack)
		}
	}
}
