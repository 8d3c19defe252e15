package journald

import (
	"strconv"
	"testing"
)

func TestParse(t *testing.T) {
	t.Parallel()
	ofNode := func(level, logger, fields string) string {
		line := `{"level":"` + level + `","ts":"2026-03-01T14:30:00.5Z",` + logger + `"msg":"\"hi\"","node":"a"` + fields
		return `"_PID":"7","MESSAGE":` + strconv.Quote(line+"}")
	}
	for _, tt := range []struct {
		fields string
		kind   Kind // "" for an entry that is left out
		text   string
	}{
		{`"_PID":"7","MESSAGE":"hello"`, Printed, "hello"},
		{`"_PID":"7","MESSAGE":[27,255,97]`, Printed, "\x1b\xffa"},
		{`"_PID":"7","MESSAGE":"null"`, Printed, "null"},
		{`"_PID":"7","MESSAGE":"{\"level\":\"info\",\"ts\":1.5}"`, Printed, `{"level":"info","ts":1.5}`},
		{ofNode("info", "", ""), "", ""},
		{ofNode("warn", `"logger":"raft",`, `,"code":"x"`), Warning, `WARN "hi" code="x"`},
		{ofNode("info", `"logger":"program",`, `,"pos":3`), Logged, `INFO "hi" pos=3`},
		{`"_PID":"1","MESSAGE":"exited","MESSAGE_ID":"98e322203f7a4ed290d09fe03c09fe15"`, Crash, "exited"},
		{`"_PID":"7","MESSAGE":"exited","MESSAGE_ID":"98e322203f7a4ed290d09fe03c09fe15"`, Printed, "exited"},
		{`"_PID":"1","MESSAGE":"Scheduled restart job"`, "", ""},
		{`"_PID":"7","MESSAGE":"hello\n"`, Printed, "hello"},
		{`"_PID":"1","MESSAGE":"Stopped build 2.","MESSAGE_ID":"9d1aaa27d60140bd96365438aad20286"`, Stop, "Stopped."},
		{`"_PID":`, "", ""},
	} {
		e, ok := parse([]byte(`{"__REALTIME_TIMESTAMP":"1500000",`+tt.fields+`}`), "a")
		isRight := e.Kind == tt.kind && e.Text == tt.text && e.At.UnixMilli() == 1500
		if ok != (tt.kind != "") || ok && !isRight {
			t.Errorf("%s: got %+v, %t", tt.fields, e, ok)
		}
	}
}

func TestTheProgramsOwnJSONIsShown(t *testing.T) {
	t.Parallel()
	const at = `"2026-03-01T14:30:00.5Z"`
	for logger, line := range map[string]string{
		"zap":                    `{"level":"info","ts":1.5,"caller":"bot/main.go:9","msg":"hi"}`,
		"zap with readable time": `{"level":"info","ts":` + at + `,"msg":"hi"}`,
		"zap with the node's id": `{"level":"info","ts":` + at + `,"caller":"bot/main.go:9","msg":"hi","node":"a"}`,
		"zap with another node":  `{"level":"debug","ts":` + at + `,"msg":"hi","node":"lavalink"}`,
		"slog":                   `{"time":` + at + `,"level":"INFO","msg":"hi","node":"a"}`,
		"zerolog":                `{"level":"info","node":"a","ts":` + at + `,"message":"hi"}`,
		"logrus":                 `{"level":"info","msg":"hi","node":"a","ts":` + at + `}`,
	} {
		e, ok := parse([]byte(`{"_PID":"7","MESSAGE":`+strconv.Quote(line)+`}`), "a")
		if !ok || e.Kind != Printed || e.Text != line {
			t.Errorf("%s: got %+v, %t", logger, e, ok)
		}
	}
}
