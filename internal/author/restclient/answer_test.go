package restclient

import (
	"net/http"
	"strings"
	"testing"
)

func TestCallbacksAreRecognised(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]bool{
		"POST /api/v10/interactions/1/token/callback":       true,
		"POST /interactions/1/token/callback":               true,
		"POST /relay/api/v10/interactions/1/token/callback": true,
		"GET /interactions/1/token/callback":                false,
		"POST /webhooks/1/token":                            false,
		"POST /callback":                                    false,
	} {
		method, p, _ := strings.Cut(path, " ")
		req, err := http.NewRequest(method, "http://localhost"+p, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := (&runTransport{basePath: "/relay/api/v10"}).isCallback(req); got != want {
			t.Errorf("%s: %v", path, got)
		}
	}
}
