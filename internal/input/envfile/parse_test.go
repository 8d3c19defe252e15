package envfile

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

type variables = map[string]string

// agreedForms are files that dotenv and python-dotenv read alike. libraries_test.go checks that they do.
var agreedForms = map[string]variables{
	"":                                  {},
	"# only a comment":                  {},
	"  # A=1\n\t\n":                     {},
	"A=1":                               {"A": "1"},
	"A=1\r\n\r\n# note\r\nB=2\r\n":      {"A": "1", "B": "2"},
	"A=1\rB=2\r":                        {"A": "1", "B": "2"},
	"\ufeffA=1":                         {"A": "1"},
	"export A=1\n  export\tB='2'":       {"A": "1", "B": "2"},
	"exported=1":                        {"exported": "1"},
	" A = 1 \nB\t=\t'2'\t":              {"A": "1", "B": "2"},
	"A\u00a0=\u00a01\u00a0":             {"A": "1"},
	"a.b-c_1=1":                         {"a.b-c_1": "1"},
	"A=\nB=''\nC=\"\"\nD=":              {"A": "", "B": "", "C": "", "D": ""},
	"A= # none":                         {"A": ""},
	"A=1\nA=2":                          {"A": "2"},
	"A=x=y z # note # more":             {"A": "x=y z"},
	"A=YWJj==":                          {"A": "YWJj=="},
	"A=1 #it's \"so\"":                  {"A": "1"},
	"A='#5865F2'\nB=\"#5865F2\"":        {"A": "#5865F2", "B": "#5865F2"},
	`A="a # b" # note`:                  {"A": "a # b"},
	`A="a"#note`:                        {"A": "a"},
	`A=" a "`:                           {"A": " a "},
	`A="one\ntwo\r"`:                    {"A": "one\ntwo\r"},
	`A='one\ntwo\t'`:                    {"A": `one\ntwo\t`},
	`A=one\ntwo\\`:                      {"A": `one\ntwo\\`},
	`A="\d+\u00e9"`:                     {"A": `\d+\u00e9`},
	`A=C:\Users\bot\`:                   {"A": `C:\Users\bot\`},
	`A="it's"` + "\n" + `B='"so"'`:      {"A": "it's", "B": `"so"`},
	"A=it's\nB=a`b`":                    {"A": "it's", "B": "a`b`"},
	`A={"a": 1}`:                        {"A": `{"a": 1}`},
	"A=\"one\r\nB=two\"\r\nC=3":         {"A": "one\nB=two", "C": "3"},
	"A='one\n\n# two\n'":                {"A": "one\n\n# two\n"},
	"A=$B $(c) pa$$\nP=$":               {"A": "$B $(c) pa$$", "P": "$"},
	"A=${":                              {"A": "${"},
	"A=1 # ${B}":                        {"A": "1"},
	"A=Grüße 🎉\nB=“x”":                  {"A": "Grüße 🎉", "B": "“x”"},
	"A=postgres://u:p%40@h/db?a=1&b=2;": {"A": "postgres://u:p%40@h/db?a=1&b=2;"},
}

// disputedForms are files that the two libraries read differently, with their faults.
var disputedForms = map[string]string{
	"A=#hunter2":               faultHash,
	"A=hunter2#1":              faultHash,
	"A=https://h/#hunter2 # x": faultHash,
	"A: hunter2":               faultColon,
	"A=`hunter2`":              faultBacktick,
	"A=`hunter2\nmore`":        faultBacktick,
	"A=\"hunter2":              faultUnclosed,
	"A='hunter2":               faultUnclosed,
	`A='hunter2\'`:             faultUnclosed,
	"A=\"hunter2\nB=\"2\"":     faultUnclosed,
	`A="{"hunter2": 1}"`:       faultAfterQuote,
	`A='hunter2's'`:            faultAfterQuote,
	`A="hunter2";`:             faultAfterQuote,
	`A="hunter2\"x\""`:         faultDoubleEscape,
	`A="hunter2\\x"`:           faultDoubleEscape,
	`A="hunter2\\n"`:           faultDoubleEscape,
	`A="hunter2\tx"`:           faultDoubleEscape,
	`A="C:\bots\hunter2"`:      faultDoubleEscape,
	`A='hunter2\'s'`:           faultSingleEscape,
	`A='\\hunter2'`:            faultSingleEscape,
	"A=${hunter2}":             faultReference,
	`A="x${B:-hunter2}"`:       faultReference,
	"A='${hunter2}'":           faultReference,
	"'A'=hunter2":              faultNoVariable,
	"SCHLÜSSEL=hunter2":        faultNoVariable,
	"export =hunter2":          faultNoVariable,
	"\u00a0\ufeffA=hunter2":    faultOddSpace,
	"A=hunter2\u0085":          faultOddSpace,
	"# x\u2028A=hunter2":       faultOddSpace,
}

// skippedForms are lines that both libraries skip. Their author has meant something, so they are faults too.
var skippedForms = []string{"hunter2", "// hunter2", "[hunter2]", "set A=hunter2", "=hunter2", "A hunter2"}

func decoded(t *testing.T, text string) File {
	t.Helper()
	f, err := Decode(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func TestAgreedForms(t *testing.T) {
	for text, want := range agreedForms {
		if got, err := decoded(t, text).Values(); err != nil || !maps.Equal(got, want) {
			t.Errorf("%q: got %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestAFaultNamesItsLineAndNotItsValue(t *testing.T) {
	faults := maps.Clone(disputedForms)
	for _, text := range skippedForms {
		faults[text] = faultNoVariable
	}
	for text, fault := range faults {
		_, err := decoded(t, "X='x\r\ny'\r\n\r\n"+text).Values()
		if err == nil || err.Error() != "line 4: "+fault || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: got %v, want %q", text, err, fault)
		}
	}
	_, err := Parse(strings.Repeat("A=#\n", maxFaults+2)).Values()
	if err == nil || !strings.HasSuffix(err.Error(), "line 10: "+faultHash+"\nand 2 more") {
		t.Errorf("many faults: %v", err)
	}
}

func TestPairsHaveEachReading(t *testing.T) {
	got := Parse("A=one#two\nA=\"x\\ty\"\nB: 3\nC=\"{\"d\": 4}\"\nnothing\nE=`5\n6`").Pairs()
	want := []string{"A=one", "A=one#two", `A=x\ty`, "A=x\ty", "B=3", `C="{"d": 4}"`, `C={"d": 4}`, "E=5\n6"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestNamesHaveNoPartOfASecret(t *testing.T) {
	got := Parse("KEY=-----BEGIN\nc2VjcmV0\nZW5k==\n-----END\nEMPTY=\nCOLOR=#5865F2").Names()
	if want := []string{"COLOR", "KEY"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzValues(f *testing.F) {
	for _, value := range []string{"", "plain", "a # b", "one\ntwo", `"\n`, " ' ` "} {
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		_, _ = Parse(value).Values() // it may refuse the text, but must not panic
		if strings.ContainsAny(value, "'\\\r$") {
			return
		}
		got, err := Parse("A='" + value + "'\nB=1").Values()
		if want := (variables{"A": value, "B": "1"}); err != nil || !maps.Equal(got, want) {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	})
}
