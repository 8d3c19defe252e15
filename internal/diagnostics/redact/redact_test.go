package redact

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"
)

func TestEveryFormIsHidden(t *testing.T) {
	t.Parallel()
	const secret = "canary \"<&>\\/é\ntail"
	hide := New([]string{"canary", secret + "\n", "no", ""})
	for _, quoted := range []string{secret, fmt.Sprintf("%q", secret), url.QueryEscape(secret),
		url.PathEscape(secret)} {
		logged, _ := json.Marshal("no: " + quoted)
		for _, text := range []string{"no: " + quoted, string(logged)} {
			if got := hide(text); strings.Trim(strings.Replace(got, "no: ", "", 1), `"\`) != Hidden {
				t.Errorf("%s became %s", text, got)
			}
		}
	}
}

func TestValuesOfSparePlainNames(t *testing.T) {
	t.Parallel()
	hide := New(ValuesOf([]string{"A=line-one\nline-two", `B=part-one\npart-two`, "TZ=Europe", "C=marked"}, []string{"C"}))
	if got := hide("line-two part-two Europe marked"); got != "[hidden] [hidden] Europe marked" {
		t.Error(got)
	}
}
