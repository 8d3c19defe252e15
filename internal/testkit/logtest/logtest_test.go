package logtest

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"testing"
)

func TestKeysOnce(t *testing.T) {
	t.Parallel()
	for text, ok := range map[string]bool{
		`{"a":1,"b":{"a":[{"a":1},{"a":2}]}}`: true, `{"a":1,"b":2,"a":3}`: false, `{"a":[{"b":1,"b":2}]}`: false, `[1,1]`: true,
	} {
		if err := keysOnce(json.NewDecoder(bytes.NewReader([]byte(text)))); (err == nil) != ok || errors.Is(err, io.EOF) {
			t.Errorf("%s: %v", text, err)
		}
	}
}
