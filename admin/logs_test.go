package admin

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
)

// noLogs has no line.
type noLogs struct{}

func (noLogs) Read(context.Context, string, api.LogsQuery) (api.Logs, error) { return api.Logs{}, nil }

func TestLogsAndErrorsNeedTheRightOperatorOrDeploy(t *testing.T) {
	t.Parallel()
	backend := withTokens(t).backend()
	backend.Logs = noLogs{}
	base := serve(t, ServerOptions{Backend: backend})
	for token, want := range map[string]error{"r": errs.ErrForbidden, "o": nil, "d": nil} {
		list := ask(t, http.MethodGet, base+"/v1/errors", "", "Authorization", "Bearer "+ofCluster(token))
		if isHidden := strings.Contains(list.body, api.HiddenText); isHidden != (want != nil) {
			t.Errorf("token %s gets the errors %s", token, list.body)
		}
		_, err := (&api.Client{BaseURL: base, Token: ofCluster(token)}).Logs(t.Context(), api.LogsQuery{})
		if !errors.Is(err, want) {
			t.Errorf("token %s: got %v, want %v", token, err, want)
		}
	}
}

func TestLogsQuery(t *testing.T) {
	t.Parallel()
	parse := func(query string) (api.LogsQuery, error) {
		q := request{Request: httptest.NewRequest(http.MethodGet, "/v1/logs?"+query, nil)}
		return q.logsQuery()
	}
	for query, want := range map[string]api.LogsQuery{
		"cursor=&grep=":   {Last: api.DefaultLogLines},
		"since=1ns":       {Since: time.Nanosecond},
		"since=2d":        {Since: 48 * time.Hour},
		"cursor=c&grep=x": {Cursor: "c", Grep: "x"},

		"from_ms=1&until_ms=2":        {FromMS: 1, UntilMS: 2},
		"until_ms=2&before=3&after=4": {Last: api.DefaultLogLines, UntilMS: 2, Before: 3, After: 4},
	} {
		if got, err := parse(query); err != nil || got != want {
			t.Errorf("%s: got %+v, %v", query, got, err)
		}
	}
	for _, query := range []string{
		"last=0", "last=10001", "last=x", "since=-1h", "since=today", "cursor=c&last=1", "grep=(",
		"cursor=c&from_ms=1", "until_ms=9223372036854775807", "before=101", "after=-1",
		"grep=" + strings.Repeat("x", maxGrep+1),
	} {
		if _, err := parse(query); !errors.Is(err, errs.ErrBadRequest) {
			t.Errorf("%.20s: got %v", query, err)
		}
	}
}
