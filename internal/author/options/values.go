package options

import (
	"math"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"
)

const supported = "a string, a number, a bool, time.Duration, snowflake.ID, " +
	"or disgo's User, Member, ResolvedMember, Role, ResolvedChannel or Attachment"

// These are integers in Go and strings at Discord: users write units, and an id is too large for Discord's integers.
var (
	durationType = reflect.TypeFor[time.Duration]()
	idType       = reflect.TypeFor[snowflake.ID]()
)

// entity is a type of option, such as a user or a role, whose value is an id. Discord sends the object for that id
// beside the options, in the interaction's resolved data.
type entity struct {
	kind dgo.ApplicationCommandOptionType
	want string
	find func(dgo.ResolvedData, snowflake.ID) (any, bool)
}

const aMember = "a member of this server"

var entities = map[reflect.Type]*entity{
	reflect.TypeFor[dgo.User](): {dgo.ApplicationCommandOptionTypeUser, "a user",
		func(r dgo.ResolvedData, id snowflake.ID) (any, bool) { return lookUp(r.Users, id) }},
	reflect.TypeFor[dgo.ResolvedMember](): {dgo.ApplicationCommandOptionTypeUser, aMember,
		func(r dgo.ResolvedData, id snowflake.ID) (any, bool) { return lookUp(r.Members, id) }},
	reflect.TypeFor[dgo.Member](): {dgo.ApplicationCommandOptionTypeUser, aMember,
		func(r dgo.ResolvedData, id snowflake.ID) (any, bool) {
			m, ok := r.Members[id]
			return m.Member, ok
		}},
	reflect.TypeFor[dgo.Role](): {dgo.ApplicationCommandOptionTypeRole, "a role",
		func(r dgo.ResolvedData, id snowflake.ID) (any, bool) { return lookUp(r.Roles, id) }},
	reflect.TypeFor[dgo.ResolvedChannel](): {dgo.ApplicationCommandOptionTypeChannel, "a channel",
		func(r dgo.ResolvedData, id snowflake.ID) (any, bool) { return lookUp(r.Channels, id) }},
	reflect.TypeFor[dgo.Attachment](): {dgo.ApplicationCommandOptionTypeAttachment, "a file",
		func(r dgo.ResolvedData, id snowflake.ID) (any, bool) { return lookUp(r.Attachments, id) }},
}

func lookUp[T any](all map[snowflake.ID]T, id snowflake.ID) (any, bool) {
	v, ok := all[id]
	return v, ok
}

func (e *entity) resolve(text string, resolved dgo.ResolvedData) (v reflect.Value, want string) {
	id, _ := snowflake.Parse(text) // nothing has the id 0
	found, ok := e.find(resolved, id)
	if !ok {
		return v, e.want
	}
	return reflect.ValueOf(found), ""
}

// kindOf returns the type of option for a Go type, or 0 if there is none.
func kindOf(t reflect.Type) dgo.ApplicationCommandOptionType {
	switch zero := reflect.Zero(t); {
	case entities[t] != nil:
		return entities[t].kind
	case t == durationType, t == idType, t.Kind() == reflect.String:
		return dgo.ApplicationCommandOptionTypeString
	case t.Kind() == reflect.Bool:
		return dgo.ApplicationCommandOptionTypeBool
	case zero.CanInt(), zero.CanUint():
		return dgo.ApplicationCommandOptionTypeInt
	case zero.CanFloat():
		return dgo.ApplicationCommandOptionTypeFloat
	}
	return 0
}

// rangeOf returns the bounds of an integer type, where they are tighter than Discord's.
func rangeOf(t reflect.Type) (low, high *bound) {
	if kindOf(t) != dgo.ApplicationCommandOptionTypeInt {
		return nil, nil
	}
	at := func(n int64) *bound { return &bound{size: float64(n), text: strconv.FormatInt(n, 10)} }
	signed := reflect.Zero(t).CanInt()
	bits := t.Bits()
	switch {
	case signed && bits < 64:
		return at(-1 << (bits - 1)), at(1<<(bits-1) - 1)
	case signed:
		return nil, nil
	case bits < 32:
		return at(0), at(1<<bits - 1)
	}
	return at(0), nil
}

// parse converts a text to a value of type t. If the text is invalid, want says what it must be, such as "a number".
func parse(t reflect.Type, text string) (v reflect.Value, want string) {
	v = reflect.New(t).Elem()
	switch {
	case t == durationType:
		d, ok := parseDuration(text)
		v.SetInt(int64(d))
		return v, unless(ok, "a duration such as 10m, 1h30m or 7d")
	case t == idType:
		n, err := strconv.ParseUint(strings.TrimSpace(text), 10, 64)
		v.SetUint(n)
		return v, unless(err == nil, "an id")
	case t.Kind() == reflect.String:
		v.SetString(text)
		return v, ""
	case t.Kind() == reflect.Bool:
		b, err := strconv.ParseBool(text)
		v.SetBool(b)
		return v, unless(err == nil, "true or false")
	case v.CanFloat():
		x, err := strconv.ParseFloat(text, t.Bits())
		v.SetFloat(x)
		return v, unless(err == nil && !math.IsNaN(x) && !math.IsInf(x, 0), "a number")
	}
	return v, setInteger(v, text)
}

func setInteger(v reflect.Value, text string) (want string) {
	n, err := strconv.ParseInt(text, 10, 64)
	switch {
	case err != nil:
		return "a whole number"
	case v.CanInt() && !v.OverflowInt(n):
		v.SetInt(n)
	case v.CanUint() && n >= 0 && !v.OverflowUint(uint64(n)):
		v.SetUint(uint64(n))
	case n < 0:
		return "larger"
	default:
		return "smaller"
	}
	return ""
}

func unless(ok bool, want string) string {
	if ok {
		return ""
	}
	return want
}

// weeksAndDays splits off the units that time.ParseDuration lacks. Four digits can't overflow.
var weeksAndDays = regexp.MustCompile(`^(?:(\d{1,4})w)?(?:(\d{1,4})d)?(\d.*)?$`)

// parseDuration is like time.ParseDuration, but also accepts leading weeks and days ("1w2d3h") and spaces, and accepts
// no sign.
func parseDuration(text string) (d time.Duration, ok bool) {
	parts := weeksAndDays.FindStringSubmatch(strings.ToLower(strings.ReplaceAll(text, " ", "")))
	if parts == nil || parts[0] == "" {
		return 0, false
	}
	weeks, _ := strconv.Atoi(parts[1]) // 0 if there are none
	days, _ := strconv.Atoi(parts[2])
	d, err := time.ParseDuration(strconv.Itoa(24*(7*weeks+days)) + "h" + parts[3])
	return d, err == nil
}

// sizeOf returns the number that the tags min and max apply to: a number's value, or a string's length.
func sizeOf(v reflect.Value) float64 {
	switch {
	case v.CanInt():
		return float64(v.Int())
	case v.CanUint():
		return float64(v.Uint())
	case v.CanFloat():
		return v.Float()
	}
	return float64(utf8.RuneCountInString(v.String()))
}
