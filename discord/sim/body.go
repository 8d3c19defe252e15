package sim

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"net/url"
	"strings"
)

// errBody says that a body can't be read.
var errBody = errors.New("sim: unreadable body")

// maxBody bounds a request; Discord's own limit is 25 MiB for a bot's files.
const maxBody = 32 << 20

// readBody reads a JSON body, a URL-encoded form, or payload_json and files[n] of a multipart one
// (reference.mdx, "Content Type" and "Uploading Files").
func (c *call) readBody() error {
	err := c.readByContentType()
	c.body = withIntegers(c.body)
	return err
}

func (c *call) readByContentType() error {
	kind, params, _ := mime.ParseMediaType(c.r.Header.Get("Content-Type"))
	if kind == "multipart/form-data" {
		return c.readParts(multipart.NewReader(bytes.NewReader(c.sent), params["boundary"]))
	}
	if len(c.sent) == 0 || json.Valid(c.sent) {
		c.body = c.sent
		return nil
	}
	if kind == "application/x-www-form-urlencoded" {
		return c.readFields()
	}
	return errBody
}

// readFields reads a URL-encoded form. As in a multipart one, payload_json takes the place of the other fields.
func (c *call) readFields() error {
	fields, err := url.ParseQuery(string(c.sent))
	if err != nil {
		return errBody
	}
	if fields.Has("payload_json") {
		c.body = []byte(fields.Get("payload_json"))
		if !json.Valid(c.body) {
			return errBody
		}
		return nil
	}
	loose := obj{}
	for name := range fields {
		loose[name] = fields.Get(name)
	}
	c.body = encode(loose)
	return nil
}

func (c *call) readParts(m *multipart.Reader) error {
	loose := obj{}
	for {
		p, err := m.NextPart()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return errBody
		}
		switch {
		case p.FormName() == "payload_json":
			if c.body, err = io.ReadAll(p); err != nil || !json.Valid(c.body) {
				return errBody
			}
		case p.FileName() != "":
			data, err := io.ReadAll(p)
			if err != nil {
				return errBody
			}
			c.files = append(c.files, attached{p.FileName(), data, p.Header.Get("Content-Type")})
		default:
			b, err := io.ReadAll(p)
			if err != nil {
				return errBody
			}
			loose[strings.TrimSpace(p.FormName())] = string(b)
		}
	}
	if c.body == nil && len(loose) > 0 {
		c.body = encode(loose)
	}
	return nil
}
