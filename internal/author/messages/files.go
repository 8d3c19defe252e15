package messages

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	dgo "github.com/disgoorg/disgo/discord"
)

// File is a file that has been read. Unlike disgo's, it can be stored, and sent more than once.
type File struct {
	Name        string        `json:"name"`
	Description string        `json:"description,omitempty"`
	Flags       dgo.FileFlags `json:"flags,omitempty"`
	Data        []byte        `json:"data"`
}

// Files are the files of a message.
type Files []File

// ErrTooLarge is returned by Read for files that exceed its limit.
var ErrTooLarge = errors.New("the message's files are too large")

// Read reads files. It stops as soon as they have more than limit bytes together.
func Read(files []*dgo.File, limit int) (Files, error) {
	var out Files
	for _, f := range files {
		data, err := io.ReadAll(io.LimitReader(f.Reader, int64(limit)+1))
		if err != nil {
			return nil, fmt.Errorf("reading the file %q: %w", f.Name, err)
		}
		limit -= len(data)
		if limit < 0 {
			return nil, ErrTooLarge
		}
		out = append(out, File{Name: f.Name, Description: f.Description, Flags: f.Flags, Data: data})
	}
	return out, nil
}

// Size returns the bytes of all files.
func (files Files) Size() (n int) {
	for _, f := range files {
		n += len(f.Data)
	}
	return n
}

// Open returns the files for one request.
func (files Files) Open() (out []*dgo.File) {
	for _, f := range files {
		out = append(out, dgo.NewFile(f.Name, f.Description, bytes.NewReader(f.Data), f.Flags))
	}
	return out
}

// Attach returns the body of a request that has these files, and payload as its JSON.
func (files Files) Attach(payload any) (any, error) {
	if len(files) == 0 {
		return payload, nil
	}
	return dgo.PayloadWithFiles(payload, files.Open()...)
}

// ListIn returns u with the files added to its list of attachments. Discord removes the attachments that an edit
// doesn't list, so a repeated edit doesn't add the files a second time.
func (files Files) ListIn(u dgo.MessageUpdate) dgo.MessageUpdate {
	if len(files) == 0 {
		return u
	}
	var list []dgo.AttachmentUpdate
	if u.Attachments != nil {
		list = append(list, *u.Attachments...)
	}
	for i, f := range files {
		list = append(list, dgo.AttachmentCreate{ID: i, Description: f.Description})
	}
	u.Attachments = &list
	return u
}
