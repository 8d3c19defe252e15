package component

import (
	"encoding/json"
	"fmt"
	"testing"
)

func TestAll(t *testing.T) {
	for components, want := range map[string]string{
		`null`:       "[]",
		`[null,"a"]`: "[]",
		`[{"type":1,"components":[{"type":2},{"type":3,"options":[{"type":0}]}]}]`: "[1 2 3]",
		`[{"type":9,"accessory":{"type":11},"components":[{"type":10}]}]`:          "[9 10 11]",
		`[{"type":12,"items":[{"media":{"url":"a"}}]}]`:                            "[12]",
		`[{"type":18,"component":{"type":28}}]`:                                    "[18 28]",
		`[{"type":24,"items":[{"label":"a","components":[{"type":10}]}]}]`:         "[24 10]",
		`[{"type":25,"groups":[{"components":[{"type":26}]}]},{"type":14}]`:        "[25 26 14]",
		`[{"type":98,"components":[{"type":99}]}]`:                                 "[98 99]",
	} {
		var decoded any
		if err := json.Unmarshal([]byte(components), &decoded); err != nil {
			t.Fatal(err)
		}
		var types []any
		for _, c := range All(decoded) {
			types = append(types, c["type"])
		}
		if got := fmt.Sprint(types); got != want {
			t.Errorf("%s has the types %s, want %s", components, got, want)
		}
	}
}
