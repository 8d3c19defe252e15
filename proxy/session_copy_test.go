package proxy

import "testing"

func TestAppendTagged(t *testing.T) {
	for d, want := range map[string]string{
		`{"a":{}}`:  `{"a":{},"botnode":7}`,
		`{ "a":1} `: `{"a":1,"botnode":7}`,
		`{}`:        `{"botnode":7}`,
		`{ }`:       `{"botnode":7}`,
		`null`:      `{"botnode":7}`,
		``:          `{"botnode":7}`,
	} {
		if got := appendTagged(nil, []byte(d), []byte("7")); string(got) != want {
			t.Errorf("%q becomes %s", d, got)
		}
	}
}
