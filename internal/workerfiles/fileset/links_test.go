package fileset

import (
	"strings"
	"testing"
)

func TestCheckLinks(t *testing.T) {
	for links, want := range map[string]bool{
		"a>b": true, "a>.": true, "d/a>../b/": true, "d/e/a>./../../b": true, "a>b b>a": true, "d/a>.. b>d/a/d": true,
		"a>": false, "a>/b": false, "a>..": false, "d/a>../../b": false, "a>b\x00": false,
		"a>. b>a/..": false, "d/e/a>../.. d/b>e/a/..": false, "a>" + strings.Repeat("b", maxPath+1): false,
	} {
		changes := Changes{}
		for link := range strings.FieldsSeq(links) {
			path, target, _ := strings.Cut(link, ">")
			changes[path] = &File{Path: path, Kind: Link, Contents: Of([]byte(target))}
		}
		if err := (Set{}).With(changes).CheckLinks(); (err == nil) != want {
			t.Errorf("%.40q: %v", links, err)
		}
	}
}
