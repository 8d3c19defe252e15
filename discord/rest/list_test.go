package rest

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tidwall/gjson"
)

// listPages has the ids of the messages that Discord lists for each query.
type listPages map[string]string

func (p listPages) RoundTrip(req *http.Request) (*http.Response, error) {
	ids, isExpected := p[req.URL.RawQuery]
	if !isExpected {
		return nil, io.ErrUnexpectedEOF
	}
	var messages []string
	for id := range strings.FieldsSeq(ids) {
		messages = append(messages, `{"id":"`+id+`"}`)
	}
	return respond([]byte("["+strings.Join(messages, ",")+"]"), nil)
}

func TestListWithoutFillsItsPage(t *testing.T) {
	pages := listPages{
		"limit=2": "5 4", "before=4&limit=1": "3", "before=3&limit=1": "2",
		"after=1&limit=3": "4 3 2", "after=4&limit=2": "5",
		"around=2&limit=3": "3 2 1", "": "5 4 3 2 1",
	}
	isHidden := func(m gjson.Result) bool { return m.Get("id").Str == "3" || m.Get("id").Str == "4" }
	for query, want := range map[string]string{
		"limit=2": `["5","2"]`, "after=1&limit=3": `["5","2"]`, "around=2&limit=3": `["2","1"]`, "": `["5","2","1"]`,
	} {
		res, err := ListWithout(pages, httptest.NewRequest(http.MethodGet, "/?"+query, nil), isHidden)
		if err != nil {
			t.Fatalf("%q: %v", query, err)
		}
		body, _ := io.ReadAll(res.Body)
		_ = res.Body.Close()
		if got := gjson.GetBytes(body, "#.id").Raw; got != want {
			t.Errorf("%q: got %s, want %s", query, got, want)
		}
	}
}
