package admin

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"unicode/utf8"

	"github.com/botnode/botnode/fsm"
)

// KVItem is one key of a bot's replicated store. Value is the value itself
// where it is JSON, else a JSON string of base64 with Base64 set.
type KVItem struct {
	Key string `json:"key"`
	// KeyBase64 carries a key that isn't UTF-8, which a JSON string can't hold. In Go, Key always has the exact key.
	KeyBase64 []byte          `json:"key_base64,omitempty"`
	Value     json.RawMessage `json:"value"`
	Base64    bool            `json:"base64,omitempty"`
	// ValueBase64 has the exact bytes of a JSON value that contains white space between its tokens,
	// which Value may have lost.
	ValueBase64 []byte `json:"value_base64,omitempty"`
	Version     uint64 `json:"version"`
	// ExpiresMS is when the key expires, in Unix milliseconds; 0 for never.
	ExpiresMS int64 `json:"expires_ms,omitempty"`
}

// UnmarshalJSON implements json.Unmarshaler.
func (k *KVItem) UnmarshalJSON(b []byte) error {
	type plain KVItem
	if err := json.Unmarshal(b, (*plain)(k)); err != nil {
		return err
	}
	if len(k.KeyBase64) > 0 {
		k.Key = string(k.KeyBase64)
	}
	return nil
}

// Bytes returns the value as it was written.
func (k KVItem) Bytes() ([]byte, error) {
	switch {
	case k.Base64:
		var text string
		if err := json.Unmarshal(k.Value, &text); err != nil {
			return nil, err
		}
		return base64.StdEncoding.DecodeString(text)
	case len(k.ValueBase64) > 0 || len(k.Value) == 0:
		return k.ValueBase64, nil
	}
	return compact(k.Value)
}

// compact removes the white space between the tokens of a JSON text.
func compact(text []byte) ([]byte, error) {
	var out bytes.Buffer
	err := json.Compact(&out, text)
	return out.Bytes(), err
}

// kvItem is what the API shows of a key.
func kvItem(key string, it fsm.KVItem) KVItem {
	out := KVItem{Key: key, Value: it.Value, Version: it.Version, ExpiresMS: it.Expires}
	if !utf8.ValidString(key) {
		out.KeyBase64 = []byte(key)
	}
	short, err := compact(it.Value)
	switch {
	case err != nil || !utf8.Valid(it.Value):
		out.Value, _ = json.Marshal(base64.StdEncoding.EncodeToString(it.Value)) // a string always marshals
		out.Base64 = true
	case !bytes.Equal(short, it.Value):
		out.ValueBase64 = it.Value
	}
	return out
}
