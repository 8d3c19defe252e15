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
		if b.pass(raw, val) {
			continue
		}
		have, ok := b.seek(base, raw)
		if !ok || !bytes.Equal(have, val) {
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

// seek returns the value of the next member with this name, wrapping around once. Discord keeps its
// fields in the same order, so the match is usually the next member.
func (m *members) seek(obj, name []byte) (val []byte, ok bool) {
	for range 2 {
		for {
			raw, val, more := m.next()
			if !more {
				break
			}
			if bytes.Equal(raw, name) {
				return val, true
			}
		}
		if m.err != nil {
			return nil, false
		}
		*m = enter(obj)
	}
	return nil, false
}
