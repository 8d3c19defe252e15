package errorlist

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/diagnostics/story"
)

func TestARefusalQuotesNoUser(t *testing.T) {
	asked := func(route string) story.Run {
		return story.Run{End: story.Done, Requests: []story.Request{{Method: "GET", Route: route, Status: 400}}}
	}
	list := collect(asked("/webhooks/any%20words"), asked("/webhooks/undefined/TOKEN"))
	if len(list) != 1 || !strings.Contains(list[0].Title, "GET /webhooks/{...}: ") {
		t.Errorf("%d groups, the first is %q", len(list), list[0].Title)
	}
}

func TestDiscordsRoutesArePublic(t *testing.T) {
	routes, err := os.ReadFile("../../discord/rest/testdata/routes.txt")
	if err != nil {
		t.Fatal(err)
	}
	for route := range strings.FieldsSeq(regexp.MustCompile(`\{\w+\}`).ReplaceAllString(string(routes), "{id}")) {
		if route[0] == '/' && publicRoute(route) != route {
			t.Errorf("routeWords lacks a word of %s", route)
		}
	}
}
