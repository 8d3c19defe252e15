package journald

import (
	"strconv"
	"testing"
)

func TestParse(t *testing.T) {
	t.Parallel()
	ofNode := func(fields string) string {
		return `"_PID":"7","MESSAGE":` + strconv.Quote(`{"ts":"2026-03-01T14:30:00.5Z","msg":"hi",`+fields+`}`)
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
		{ofNode(`"level":"info","node":"a"`), "", ""},
		{ofNode(`"level":"warn","node":"a","code":"x"`), Warning, `WARN hi code="x"`},
		{ofNode(`"level":"info","node":"a","logger":"program","pos":3`), Logged, "INFO hi pos=3"},
		{`"_PID":"1","MESSAGE":"exited","MESSAGE_ID":"98e322203f7a4ed290d09fe03c09fe15"`, Crash, "exited"},
		{`"_PID":"7","MESSAGE":"exited","MESSAGE_ID":"98e322203f7a4ed290d09fe03c09fe15"`, Printed, "exited"},
		{`"_PID":"1","MESSAGE":"Scheduled restart job"`, "", ""},
		{`"_PID":"7","MESSAGE":"hello\n"`, Printed, "hello"},
		{`"_PID":"1","MESSAGE":"Stopped build 2.","MESSAGE_ID":"9d1aaa27d60140bd96365438aad20286"`, Stop, "Stopped."},
		{`"_PID":`, "", ""},
	} {
		e, ok := parse([]byte(`{"__REALTIME_TIMESTAMP":"1500000",` + tt.fields + `}`))
		isRight := e.Kind == tt.kind && e.Text == tt.text && e.At.UnixMilli() == 1500
		if ok != (tt.kind != "") || ok && !isRight {
			t.Errorf("%s: got %+v, %t", tt.fields, e, ok)
		}
	}
}
