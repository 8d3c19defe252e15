package jsonscan

import "bytes"

// Field is a member's position in its object: the name, without quotes or escapes, is
// obj[Name:Value-2], and the value is obj[Value:End].
type Field struct{ Name, Value, End int }

// In returns the member's name and value.
func (f Field) In(obj []byte) (name, val []byte) {
	return obj[f.Name : f.Value-len(`":`)], obj[f.Value:f.End]
}

// maxFields bounds the members that Frame lists. A guild has about 70.
const maxFields = 256

// Frame validates a gateway frame, slices its envelope and lists the members of its d, all in one pass.
// The list uses the memory of fields.
//
// It accepts only frames as Discord writes them: no white space, no escapes in the names that it reads, and
// fewer than 70 levels of nesting. For any other frame ok is false, even if the frame is valid.
func Frame(frame []byte, fields []Field) (env Env, _ []Field, ok bool) {
	env = Env{Op: -1}
	fields = fields[:0]
	end := compactObject(frame, func(name, value int) (end int) {
		key := frame[name : value-len(`":`)]
		if string(key) == "d" {
			end, fields = compactFields(frame[value:], fields[:0])
		} else {
			end = compactValue(frame[value:], 0)
		}
		if end < 0 || env.set(key, frame[value:value+end]) != nil {
			return -1
		}
		return value + end
	})
	return env, fields, end == len(frame)
}

// compactFields is like compactValue for the value at the start of b. If the value is an object, compactFields also
// appends the positions of its members to fields.
func compactFields(b []byte, fields []Field) (end int, _ []Field) {
	if !bytes.HasPrefix(b, []byte(`{"`)) {
		return compactValue(b, 0), fields
	}
	end = compactObject(b, func(name, value int) int {
		if len(fields) == maxFields {
			return -1
		}
		end := compactValue(b, value)
		fields = append(fields, Field{name, value, end})
		return end
	})
	return end, fields
}

// compactObject walks a non-empty object. It calls member with the start of each name and value;
// member returns the end of the value.
func compactObject(b []byte, member func(name, value int) (end int)) int {
	before := byte('{') // the character before a member: the brace for the first member, and then a comma
	for i := 0; at(b, i) == before; before = ',' {
		name := i + len(`,"`)
		end := plainRun(b, name)
		if at(b, i+1) != '"' || at(b, end) != '"' || at(b, end+1) != ':' {
			return -1
		}
		i = member(name, end+len(`":`))
		if at(b, i) == '}' {
			return i + 1
		}
	}
	return -1
}
