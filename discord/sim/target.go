package sim

import (
	"fmt"
	"maps"
	"mime"
	"path"
)

// This file has what an interaction refers to besides the ids in its options: the target of a context menu, and
// uploaded files.

// Types of commands.
const (
	commandSlash   = 1
	commandUser    = 2
	commandMessage = 3
)

// contextMenu returns the data of a command that is run on a user or a message.
func (s *Server) contextMenu(in *Interact, a actor) (obj, error) {
	kind := commandUser
	resolved := obj{}
	if message, has := s.world.history(a.channel).rows[in.Target]; has {
		kind = commandMessage
		put(resolved, "messages", in.Target, message)
	} else if _, known := s.world.user(in.Target); known {
		s.world.resolveID(resolved, a, optionUser, in.Target)
	} else {
		return nil, fmt.Errorf("%w: target %v is neither a user nor a message in channel %v",
			ErrUnknown, in.Target, a.channel)
	}
	if f, found := s.apps.command(commandKey{in.Name, kind}, in.Guild); found {
		if err := s.offers(&f, a); err != nil {
			return nil, err
		}
	}
	data := obj{"id": s.apps.find(in.Name), "name": in.Name, "type": kind}
	data["target_id"] = in.Target
	data["resolved"] = resolved
	return data, nil
}

// upload replaces the values of attachment options by ids, and puts the attachments into resolved. A value is a
// file's name, or some fields of an attachment object.
func (w *world) upload(resolved obj, channel ID, options []givenOption) {
	for i := range options {
		o := &options[i]
		w.upload(resolved, channel, o.Options)
		if o.Type != optionAttachment || o.Value == nil {
			continue
		}
		fields, isObject := o.Value.(obj)
		if !isObject {
			fields = obj{"filename": o.Value}
		}
		id := w.ids.next()
		name, _ := fields["filename"].(string)
		file := attachments(id, channel, []attached{{name: name, kind: mime.TypeByExtension(path.Ext(name))}})[0]
		maps.Copy(file, fields)
		file["id"] = id
		file["ephemeral"] = true
		o.Value = id.String()
		put(resolved, "attachments", id, file)
	}
}
