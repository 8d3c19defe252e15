package sim

import "testing"

// TestFieldsAreSetOnAnyBody: a request's body may be any JSON, or none.
func TestFieldsAreSetOnAnyBody(t *testing.T) {
	for _, body := range []string{"", "null", "[]", "{}"} {
		if got := string(with(raw(body), obj{"id": "1"})); got != `{"id":"1"}` {
			t.Errorf("%q becomes %s", body, got)
		}
	}
}
