package envfile

import (
	"maps"
	"strings"
	"testing"
)

func TestValues(t *testing.T) {
	for text, want := range map[string]map[string]string{
		"":                                     {},
		"# only a comment":                     {},
		"A=1\r\n\r\n# note\r\nexport B = 2 \r": {"A": "1", "B": "2"},
		"A=\nB= # none\nC=":                    {"A": "", "B": "", "C": ""},
		"A=1\nA=2":                             {"A": "2"},
		"A=x=y z # note":                       {"A": "x=y z"},
		`A="a#b\n\"c\"" # note`:                {"A": "a#b\n\"c\""},
		`A='a\n$B'`:                            {"A": `a\n$B`},
		"A=`it's \"so\"`":                      {"A": `it's "so"`},
		"A=\"one\r\nB=two\"\nC=3":              {"A": "one\nB=two", "C": "3"},
		`A={"a": 1}`:                           {"A": `{"a": 1}`},
	} {
		if got, err := Values(text); err != nil || !maps.Equal(got, want) {
			t.Errorf("%q: got %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestValuesNamesTheLineAndNotItsValue(t *testing.T) {
	for text, want := range map[string]string{
		"A=1\n\nhunter2\n\n\n":       "line 3: expected NAME=value",
		"A=hunter2#1":                "line 1: put the value in quotes",
		"A='x\ny'\nB=\"hunter2\nC=1": "line 3: the value lacks its closing quote",
		`A="{"hunter2": 1}"`:         "line 1: the value goes on",
	} {
		_, err := Values(text)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func FuzzValues(f *testing.F) {
	for _, value := range []string{"", "plain", "a # b", "one\r\ntwo", `"\n`, " ' ` "} {
		f.Add(value)
	}
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\r", `\r`).Replace
	f.Fuzz(func(t *testing.T, value string) {
		_, _ = Values(value) // it may refuse the text, but must not panic
		got, err := Values(`A="` + escape(value) + "\"\nB=1")
		if want := map[string]string{"A": value, "B": "1"}; err != nil || !maps.Equal(got, want) {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	})
}
