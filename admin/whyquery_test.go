package admin

import (
	"context"
	"testing"
)

// withText explains every query by one message.
type withText struct{}

func (withText) Why(context.Context, string, WhyQuery) (Why, error) {
	return Why{Stories: []Story{{Text: "hello"}}}, nil
}

func TestWhyShowsTextToOperators(t *testing.T) {
	t.Parallel()
	backend := withTokens(t).backend()
	backend.Explainer = withText{}
	base := serve(t, ServerOptions{Backend: backend})
	for token, want := range map[string]string{"r": "", "o": "hello"} {
		why, err := (&Client{BaseURL: base, Token: ofCluster(token)}).Why(t.Context(), WhyQuery{User: 5})
		must(t, err)
		if len(why.Stories) != 1 || why.Stories[0].Text != want {
			t.Errorf("token %s gets %+v, want the text %q", token, why.Stories, want)
		}
	}
}
