package payload

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
)

// repairRoles replaces the role objects in members by role ids. Discord sends ids, but some other servers that speak
// its protocol send whole objects.
func repairRoles(event string, d []byte) []byte {
	in := json.NewDecoder(bytes.NewReader(d))
	in.UseNumber()
	var v any
	if in.Decode(&v) != nil || !rolesToIDs(v, strings.HasPrefix(event, "GUILD_MEMBER_")) {
		return d
	}
	repaired, err := json.Marshal(v)
	if err != nil {
		return d
	}
	return repaired
}

// rolesToIDs is repairRoles for a decoded value, and reports whether it changed anything. member is true if v is a
// member, a list of members, or a map of members by id.
func rolesToIDs(v any, member bool) (changed bool) {
	switch v := v.(type) {
	case []any:
		for _, e := range v {
			changed = rolesToIDs(e, member) || changed
		}
	case map[string]any:
		if ids, ok := roleIDs(v["roles"]); member && ok {
			v["roles"] = ids
			changed = true
		}
		for key, val := range v {
			_, err := strconv.ParseUint(key, 10, 64)
			isMemberByID := member && err == nil
			inner := key == "member" || key == "members" || isMemberByID
			changed = rolesToIDs(val, inner) || changed
		}
	}
	return changed
}

// roleIDs returns the ids of a list of roles, and fails unless each has one: without a role, a
// member might be allowed what that role forbids.
func roleIDs(roles any) (ids []any, ok bool) {
	list, _ := roles.([]any)
	for _, r := range list {
		role, _ := r.(map[string]any)
		switch id := role["id"].(type) {
		case string:
			ids = append(ids, id)
		case json.Number:
			ids = append(ids, id.String())
		default:
			return nil, false
		}
	}
	return ids, len(ids) > 0
}
