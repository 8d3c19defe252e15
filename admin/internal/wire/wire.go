// Package wire has what the admin API's client and server must agree on, but callers of the client never see.
package wire

import (
	"bytes"
	"encoding/json"
	"net/url"
	"strconv"
	"strings"
)

// CursorHeader marks where a partial list continues. The client passes its value as ?cursor=.
const CursorHeader = "Botnode-Cursor"

// TotalHeader has the number of items on all pages of a list.
const TotalHeader = "Botnode-Total"

// ImportChunk is roughly how many bytes Client.ImportShard sends per request.
const ImportChunk = 512 << 10

// Segment escapes a name so that it is one segment of a path, whatever it holds.
func Segment(name string) string {
	return strings.ReplaceAll(url.PathEscape(name), ".", "%2E")
}

// Number formats a position, a version or an index.
func Number(n uint64) string { return strconv.FormatUint(n, 10) }

// EncodeJSON writes an object as the API does everywhere.
func EncodeJSON(v any) []byte {
	var buf bytes.Buffer
	enc := json.NewEncoder(&buf)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(v) // the API's types always marshal
	return bytes.TrimSuffix(buf.Bytes(), []byte("\n"))
}

// Compact removes the white space between the tokens of a JSON text.
func Compact(text []byte) ([]byte, error) {
	var out bytes.Buffer
	err := json.Compact(&out, text)
	return out.Bytes(), err
}
