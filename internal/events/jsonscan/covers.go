package jsonscan

import "bytes"

// Covers reports whether overlaying patch on base would change nothing: base has every member of
// patch that isn't skipped, with the same bytes. It is a cheap check that saves a Merge for the
// many events that repeat known data.
//
// It may return false although Merge would change nothing (differently escaped names, duplicates in
// patch). It never returns true wrongly, provided that base has no duplicate names, which holds for
// Merge's results.
func Covers(base, patch []byte, skip func(key []byte) bool) bool {
	p := enter(patch)
	b := enter(base)
	// Discord mostly keeps its fields in the same order, so that b passes each of them. If it can't, the members of
	// base are listed once, and looked up by name from then on.
	var inline [usualMembers]rawMember
	var listed []rawMember
	for {
		raw, val, ok := p.next()
		if !ok {
			return p.err == nil && b.err == nil
		}
		if bytes.IndexByte(raw, '\\') >= 0 {
			return false
		}
		if skip != nil && skip(raw) {
			continue
		}
		if listed == nil && b.pass(raw, val) {
			continue
		}
		if listed == nil {
			listed = listMembers(inline[:0], base)
		}
		if !hasMember(listed, raw, val) {
			return false
		}
	}
}

// pass steps over the next member if it has this name and value, without white space. Comparing bytes is several
// times cheaper than finding where a member ends.
func (m *members) pass(name, val []byte) bool {
	i := m.i
	if m.n > 0 {
		if at(m.b, i) != ',' {
			return false
		}
		i++
	}
	value := i + len(`"`) + len(name) + len(`":`)
	end := value + len(val)
	if after := at(m.b, end); after != ',' && after != '}' {
		return false
	}
	same := m.b[i] == '"' && bytes.Equal(m.b[i+1:value-2], name) && string(m.b[value-2:value]) == `":` &&
		bytes.Equal(m.b[value:end], val)
	if same {
		m.i = end
		m.n++
	}
	return same
}

// usualMembers is more than the members of a user or of a guild's member.
const usualMembers = 24

// rawMember is a member's name as it stands between its quotes, and its value.
type rawMember struct{ name, val []byte }

// listMembers appends the members of an object to list, as far as they are well-formed.
func listMembers(list []rawMember, obj []byte) []rawMember {
	m := enter(obj)
	for name, val, ok := m.next(); ok; name, val, ok = m.next() {
		list = append(list, rawMember{name, val})
	}
	return list
}

// hasMember reports whether the first member with this name has this value.
func hasMember(list []rawMember, name, val []byte) bool {
	for _, m := range list {
		if bytes.Equal(m.name, name) {
			return bytes.Equal(m.val, val)
		}
	}
	return false
}
