package remote

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// echoToken answers each request with the request's own Authorization header.
type echoToken struct{}

func (echoToken) RoundTrip(req *http.Request) (*http.Response, error) {
	return &http.Response{Header: req.Header, Body: http.NoBody}, nil
}

func TestOnlyTheRoutesOfADeployGetTheDeployToken(t *testing.T) {
	transport := newDeployTransport(echoToken{}, "deploy")
	for route, want := range map[string]string{
		"POST /v1/releases":          "deploy",
		"POST /v1/releases/rollback": "deploy",
		"POST /v1/files":             "deploy",
		"GET /v1/releases":           "admin",
		"POST /v1/files/add":         "admin",
		"PUT /v1/kv/releases":        "admin",
	} {
		method, path, _ := strings.Cut(route, " ")
		req := httptest.NewRequestWithContext(t.Context(), method, path, nil)
		req.Header.Set("Authorization", "Bearer admin")
		res, _ := transport.RoundTrip(req)
		_ = res.Body.Close()
		if got := res.Header.Get("Authorization"); got != "Bearer "+want {
			t.Errorf("%s has %q", route, got)
		}
	}
}
