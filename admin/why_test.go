package admin

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
)

// withText explains every query by one message.
type withText struct{}

func (withText) Why(_ context.Context, _ string, q api.WhyQuery) (api.Why, error) {
	if q.NoText {
		return api.Why{Stories: []api.Story{{}}}, nil
	}
	return api.Why{Stories: []api.Story{{Text: "hello"}}}, nil
}

func TestWhyShowsTextToOperators(t *testing.T) {
	t.Parallel()
	backend := withTokens(t).backend()
	backend.Explainer = withText{}
	base := serve(t, ServerOptions{Backend: backend})
	for token, want := range map[string]string{"r": "", "o": "hello"} {
		why, err := (&api.Client{BaseURL: base, Token: ofCluster(token)}).Why(t.Context(), api.WhyQuery{User: 5})
		must(t, err)
		if len(why.Stories) != 1 || why.Stories[0].Text != want {
			t.Errorf("token %s gets %+v, want the text %q", token, why.Stories, want)
		}
	}
}

func TestWhyAcceptsDaysLikeTheCommand(t *testing.T) {
	q := request{Request: httptest.NewRequest(http.MethodGet, "/v1/why?since=2d", nil)}
	if got, err := q.whyQuery(); err != nil || got.Since != 48*time.Hour {
		t.Errorf("got %v, %v", got.Since, err)
	}
}
