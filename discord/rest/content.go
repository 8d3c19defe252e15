package rest

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"net/textproto"
	"regexp"
	"strings"

	"github.com/tidwall/gjson"
)

// maxCompared bounds the JSON that is decoded. Only an inline image makes a body longer than this, and such a body is
// compared byte by byte.
const maxCompared = 1 << 20

// content is a request's body, taken apart. An event may run twice, and the content tells whether a request of the
// second run repeats one of the first: see hash.
type content struct {
	payload  []byte     // a form's payload_json, or else the whole body
	boundary string     // "" if it is no form
	parts    []formPart // all but payload_json
}

type formPart struct {
	header     textproto.MIMEHeader
	name, file string
	data       []byte
}

// readContent reads a request's body, and leaves it in place. A body that is longer than maxBody gets a random content,
// so that it equals no other.
func readContent(req *http.Request) (content, error) {
	raw, whole, err := bufferBody(req)
	if !whole {
		return content{payload: []byte(rand.Text())}, err
	}
	_, params, _ := mime.ParseMediaType(req.Header.Get("Content-Type")) // without a boundary it is no form
	return parseContent(raw, params["boundary"]), nil
}

// parseContent takes a body apart. A malformed form is treated as plain bytes.
func parseContent(raw []byte, boundary string) content {
	if boundary == "" {
		return content{payload: raw}
	}
	c := content{boundary: boundary}
	form := multipart.NewReader(bytes.NewReader(raw), boundary)
	for {
		part, err := form.NextRawPart()
		if err == io.EOF { //nolint:errorlint // a wrapped EOF is a form that is cut short
			return c
		}
		if err != nil {
			return content{payload: raw}
		}
		data, err := io.ReadAll(part)
		switch {
		case err != nil:
			return content{payload: raw}
		case part.FormName() == "payload_json":
			c.payload = data
		default:
			c.parts = append(c.parts, formPart{part.Header, part.FormName(), part.FileName(), data})
		}
	}
}

func (c content) get(path string) gjson.Result { return gjson.GetBytes(c.payload, path) }

// encode puts the body together again.
func (c content) encode() []byte {
	if c.boundary == "" {
		return c.payload
	}
	var out bytes.Buffer // writes to it never fail
	form := multipart.NewWriter(&out)
	_ = form.SetBoundary(c.boundary) // Discord rejects a form with an invalid one
	_ = form.WriteField("payload_json", string(c.payload))
	for _, part := range c.parts {
		w, _ := form.CreatePart(part.header)
		_, _ = w.Write(part.data)
	}
	_ = form.Close()
	return out.Bytes()
}

// hash is equal for two bodies that differ only in what each run generates anew, such as nonces, timestamps and random
// ids. It must not change between versions: it is part of the names of requests, on which all nodes have to agree.
func (c content) hash() uint64 {
	h := sha256.New()
	add := func(name, file string, data []byte) {
		_, _ = fmt.Fprintf(h, "%q%q%d:", name, file, len(data))
		h.Write(data)
	}
	payload := c.payload
	if object := decodeObject(payload); object != nil {
		delete(object, "nonce")
		delete(object, "enforce_nonce")
		dropColors(object)
		payload, _ = json.Marshal(mapStrings("", object, maskGenerated)) // can't fail; Marshal also sorts the keys
	}
	add("", "", payload)
	for _, part := range c.parts {
		if part.name != "nonce" && part.name != "enforce_nonce" {
			add(part.name, maskGenerated("filename", part.file), part.data)
		}
	}
	return binary.BigEndian.Uint64(h.Sum(nil))
}

// dropColors removes the colors of a message's embeds and containers, which many bots pick at random.
func dropColors(message map[string]any) {
	for list, color := range map[string]string{"embeds": "color", "components": "accent_color"} {
		items, _ := message[list].([]any)
		for _, item := range items {
			object, _ := item.(map[string]any)
			delete(object, color)
		}
	}
	// A first answer, and a forum's post, have their message in such a field.
	for _, field := range []string{"data", "message"} {
		if inner, ok := message[field].(map[string]any); ok {
			dropColors(inner)
		}
	}
}

// decodeObject decodes a JSON object. It returns nil for any other value, and for more than maxCompared bytes.
func decodeObject(raw []byte) (object map[string]any) {
	if len(raw) > maxCompared {
		return nil
	}
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber() // discord.py sends ids as numbers, which a float would round
	if d.Decode(&object) != nil {
		return nil
	}
	return object
}

// mapStrings replaces each string in decoded JSON, in place. f also gets the name of the string's field.
func mapStrings(field string, value any, f func(field, text string) string) any {
	switch v := value.(type) {
	case string:
		return f(field, v)
	case []any:
		for i := range v {
			v[i] = mapStrings(field, v[i], f)
		}
	case map[string]any:
		for name := range v {
			v[name] = mapStrings(name, v[name], f)
		}
	}
	return value
}

var (
	// generated finds times in ISO 8601, and Discord's markup for times.
	generated = regexp.MustCompile(
		`\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d{1,9})?(Z|[+-]\d\d:\d\d)?|<t:\d{1,13}(:[a-zA-Z])?>`)
	uuid = regexp.MustCompile(`[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}`)
	// generatedWord matches 16 random bytes as discord.py writes them, or a time in Unix milliseconds. It matches no id
	// of Discord.
	generatedWord = regexp.MustCompile(`^([0-9a-f]{32}|[12]\d{12})$`)
	word          = regexp.MustCompile(`[[:alnum:]]+`)
)

// maskGenerated returns a field's text with its timestamps and generated ids masked.
func maskGenerated(field, text string) string {
	const mask = "\x00"
	if strings.HasPrefix(field, "scheduled_") { // the scheduled events of a series differ only in their times
		return text
	}
	text = generated.ReplaceAllLiteralString(text, mask)
	if field != "custom_id" && field != "filename" && !strings.HasPrefix(text, "attachment://") {
		return text // in other fields, what looks like an id may be an amount, a licence key, or an avatar's hash
	}
	return word.ReplaceAllStringFunc(uuid.ReplaceAllLiteralString(text, mask), func(w string) string {
		return generatedWord.ReplaceAllLiteralString(w, mask)
	})
}
