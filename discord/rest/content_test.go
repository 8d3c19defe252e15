package rest

import (
	"strings"
	"testing"
)

func TestWhatIsCompared(t *testing.T) {
	t.Parallel()
	const uuid1, uuid2 = "3f2b8c1e-9d4a-4e6b-8a7c-0123456789ab", "A1B2C3D4-0000-4000-8000-BA9876543210"
	const id1, id2 = "1300000000000000001", "1300000000000000002"
	const time1, time2 = "2026-01-02T03:04:05.678Z", "2026-01-02T03:04:06+00:00"
	hex1, hex2 := strings.Repeat("a1", 16), strings.Repeat("2b", 16)
	for _, c := range []struct {
		body, a, b string
		same       bool
	}{
		{`{$}`, `"a":1,"b":"é"`, `"b": "\u00e9", "a": 1`, true},
		{`{"nonce":$}`, `"1","enforce_nonce":true`, `2`, true},
		{`{"embeds":[{"timestamp":"$"}]}`, time1, time2, true},
		{`{"content":"ends <t:$:R>"}`, "1790000000", "1790000003", true},
		{`{"content":"your key: $"}`, uuid1, uuid2, false},
		{`{"components":[{"custom_id":"case-$"}]}`, uuid1, uuid2, true},
		{`{"components":[{"custom_id":"$"}]}`, hex1, hex2, true},
		{`{"custom_id":"yes_$"}`, "1790000000000", "1790000000123", true},
		{`{"url":"attachment://$.png"}`, hex1, hex2, true},
		{`{"custom_id":"ban_$"}`, id1, id2, false},
		{`{"content":"<@$>"}`, id1, id2, false},
		{`{"message_reference":{"message_id":$}}`, id1, id2, false},
		{`{"content":"$ coins"}`, "1790000000000", "1790000000123", false},
		{`{"url":"https://cdn.example/$.png"}`, hex1, hex2, false},
		{`{"scheduled_start_time":"$"}`, time1, time2, false},
		{`{"embeds":[null,{"color":$}]}`, "1", "2", true},
		{`{"type":4,"data":{"embeds":[{"color":$}]}}`, "1", "2", true},
		{`{"message":{"components":[{"accent_color":$}]}}`, "1", "2", true},
		{`{"name":"a role","color":$}`, "1", "2", false},
		{`{"flags":$}`, "0", "64", false},
		{`{"cut":$`, "1", "2", false},
	} {
		hash := func(v string) uint64 { return content{payload: []byte(strings.ReplaceAll(c.body, "$", v))}.hash() }
		if same := hash(c.a) == hash(c.b); same != c.same {
			t.Errorf("%s with %s and %s: same is %v", c.body, c.a, c.b, same)
		}
	}
}

// TestContentHashStays: the next version must find the answers of this one.
func TestContentHashStays(t *testing.T) {
	t.Parallel()
	if got := (content{payload: []byte(`{"content":"at <t:1>"}`)}).hash(); got != 0x6caf4380154d9f74 {
		t.Errorf("%#x", got)
	}
}

func FuzzContent(f *testing.F) {
	const part = "--b\r\nContent-Disposition: form-data; name="
	f.Add([]byte(`{"content":"<t:1:R>","nonce":1,"components":[{"custom_id":"a_1790000000000"},null]}`))
	f.Add([]byte(part + "payload_json\r\n\r\n{}\r\n" + part + "f; filename=a\r\n\r\nx\r\n--b--\r\n"))
	f.Add([]byte(part + "nonce\r\n\r\n1"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		c := parseContent(raw, "b")
		if c.boundary != "" {
			c.boundary = Nonce(NonceParts{Key: string(raw)})
		}
		if parseContent(c.encode(), c.boundary).hash() != c.hash() {
			t.Error("the hash depends on the boundary")
		}
		if !shows(c.payload, c.payload) {
			t.Error("a message doesn't show itself")
		}
	})
}
