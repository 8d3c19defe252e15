//go:build workers && linux

package workers

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// cacheDump is what a library has in its cache: each value, by its path. An object has an entry beside those of its
// fields, so that an empty one counts too.
type cacheDump map[string]string

var (
	anyID        = regexp.MustCompile(`\d{15,}`)
	memberOrUser = regexp.MustCompile(`^(/users/\d+|.*?members(/\d+)+)`)
)

// These paths aren't compared. The only other allowed difference is that of withoutSpareMembers.
var (
	// Discord's events name the creator of a scheduled event, and its guilds don't. See package cache/roundtrip.
	creator = regexp.MustCompile(`/creator(/|$)`)
	// Only without the members intent: a count is the last that Discord has told, which some libraries don't store.
	memberCount = regexp.MustCompile(`(member_count|memberCount)$`)
)

func parseDump(data []byte) (cacheDump, error) {
	var root any
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	if err := decoder.Decode(&root); err != nil {
		return nil, err
	}
	dump := cacheDump{}
	dump.add("", root)
	return dump.without(creator), nil
}

func (d cacheDump) without(paths *regexp.Regexp) cacheDump {
	rest := maps.Clone(d)
	maps.DeleteFunc(rest, func(path, _ string) bool { return paths.MatchString(path) })
	return rest
}

// add enters a value. The order of a list doesn't count, since Discord promises none.
func (d cacheDump) add(path string, value any) {
	switch value := value.(type) {
	case map[string]any:
		d[path] = "an object"
		for name, field := range value {
			d.add(path+"/"+name, field)
		}
	case []any:
		var plain []string
		for _, element := range value {
			if id := identityOf(element); id != nil {
				d.add(fmt.Sprint(path, "/", id), element)
			} else {
				plain = append(plain, fmt.Sprint(element))
			}
		}
		slices.Sort(plain)
		if len(plain) > 0 {
			d[path] = fmt.Sprint(plain)
		}
	case nil: // the same as no value: libraries differ in which of the two they use, even from one event to the next
	default:
		d[path] = fmt.Sprintf("%#v", value)
	}
}

// identityOf returns what tells an object from the others of its list, or nil.
func identityOf(element any) any {
	object, _ := element.(map[string]any)
	for _, name := range []string{"id", "sound_id", "user_id"} {
		if id := object[name]; id != nil {
			return id
		}
	}
	if user := object["user"]; user != nil {
		return identityOf(user)
	}
	return nil
}

// judge compares a worker's cache with those of two bots without botnode: one that has never stopped, and one that has
// been restarted. The worker may have nothing that neither has, and may lack nothing that the restarted one has.
func (d cacheDump) judge(running, restarted cacheDump) error {
	var wrong []string
	for path, value := range d {
		if value != running[path] && value != restarted[path] {
			wrong = append(wrong, path)
		}
	}
	for path := range restarted {
		parent := path[:max(0, strings.LastIndex(path, "/"))]
		// A bot that hasn't heard of a change has the field's old value, which may be none.
		isAsInRunning := running[parent] != "" && running[path] == "" && restarted[path] != "an object"
		if d[path] == "" && !isAsInRunning {
			wrong = append(wrong, path)
		}
	}
	return describePaths(wrong, func(path string) string {
		return fmt.Sprintf("worker <%s>, running <%s>, restarted <%s>", d[path], running[path], restarted[path])
	})
}

// withoutSpareMembers leaves out the members and users that no control has, if they are members at Discord now. A
// worker with the members intent gets those that the cluster has, so that its library needn't ask for them. present has
// "GUILD/USER" and "USER".
func (d cacheDump) withoutSpareMembers(present map[string]bool, controls ...cacheDump) cacheDump {
	rest := maps.Clone(d)
	maps.DeleteFunc(rest, func(path, _ string) bool {
		object := memberOrUser.FindString(path)
		isInControl := slices.ContainsFunc(controls, func(control cacheDump) bool { return control[object] != "" })
		return !isInControl && present[strings.Join(anyID.FindAllString(object, -1), "/")]
	})
	return rest
}

// describePaths returns an error with one example of each kind of path, or nil for no paths. It leaves out the fields
// of an object that is among the paths.
func describePaths(paths []string, values func(path string) string) (err error) {
	slices.Sort(paths)
	kinds := map[string][]string{}
	object := "none"
	for _, path := range paths {
		if !strings.HasPrefix(path, object+"/") {
			object = path
			kind := anyID.FindString(path) + anyID.ReplaceAllString(path, "ID") // the first id is mostly a guild's
			kinds[kind] = append(kinds[kind], path)
		}
	}
	const mostExamples = 25
	for _, kind := range slices.Sorted(maps.Keys(kinds))[:min(len(kinds), mostExamples)] {
		example := kinds[kind][0]
		err = errors.Join(err, fmt.Errorf("%d like %s: %s", len(kinds[kind]), example, values(example)))
	}
	return err
}

func TestJudgeOfCaches(t *testing.T) {
	parse := func(text string) cacheDump {
		dump, err := parseDump([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		return dump
	}
	running := parse(`{"roles":[{"id":1,"name":"old"},{"id":2}],"messages":{"5":{}}}`)
	restarted := parse(`{"roles":[{"id":2},{"id":1,"name":"new"},{"id":3}],"messages":{}}`)
	for worker, isRight := range map[string]bool{
		`{"roles":[{"id":1,"name":"new"},{"id":2},{"id":3}],"messages":{"5":{}}}`: true,
		`{"roles":[{"id":1,"name":"old"},{"id":2},{"id":3}],"messages":{}}`:       true,
		`{"roles":[{"id":1,"name":"odd"},{"id":2},{"id":3}],"messages":{}}`:       false,
		`{"roles":[{"id":1,"name":null},{"id":2},{"id":3}],"messages":{}}`:        false,
		`{"roles":[{"id":1,"name":"new"},{"id":2}],"messages":{}}`:                false,
		`{"roles":[{"id":1,"name":"new"},{"id":2},{"id":3}],"messages":{"6":{}}}`: false,
	} {
		if err := parse(worker).judge(running, restarted); (err == nil) != isRight {
			t.Errorf("%s: %v", worker, err)
		}
	}
}
