package kvjson

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/input/suggest"
	"github.com/botnode/botnode/internal/input/userinput"
)

// The fields of an object, as indexes of names.
const (
	fieldKey = iota
	fieldValue
	fieldTTL
	fieldExpires
	fieldBase64
	fieldKeyBase64
	fieldValueBase64
	fieldVersion // accepted but ignored, because a store numbers its writes itself
)

var names = [...]string{"key", "value", "ttl", "expires_ms", "base64", "key_base64", "value_base64", "version"}

// object has the JSON text of each field, nil for one that is absent.
type object [len(names)][]byte

// add parses one object of the list, whose text must be valid JSON, and appends the item that the object describes.
func (l *List) add(text []byte, opts Options) error {
	o, fieldErr := split(text)
	key, err := o.key(opts.MaxKey)
	switch {
	case err != nil && fieldErr != nil:
		return fieldErr // such as a misspelled "key"
	case err != nil:
		return err
	}
	item, err := o.item(key, opts)
	if fieldErr != nil {
		err = fieldErr
	}
	if err != nil {
		return fmt.Errorf("key %q: %w", key, err)
	}
	if l.NotUTF8 == "" && !utf8.Valid(o[fieldValue]) {
		l.NotUTF8 = key
	}
	l.Keys = append(l.Keys, item)
	return nil
}

// split returns the fields of an object. After an unknown or duplicate field it goes on reading, so that the error can
// name the object's key.
func split(text []byte) (o object, wrong error) {
	err := jsonscan.Fields(text, func(name, value []byte) bool {
		i := slices.IndexFunc(names[:], func(known string) bool { return strings.EqualFold(known, string(name)) })
		switch {
		case i < 0:
			wrong = unknownField(string(name))
		case o[i] != nil:
			wrong = fmt.Errorf("duplicate field %q", names[i])
		case i == fieldValue || !jsonscan.IsNull(value):
			o[i] = value
		}
		return true
	})
	if err != nil {
		return o, errors.New(`expected an object, such as {"key":"prefix","value":"!"}`)
	}
	return o, wrong
}

func unknownField(name string) error {
	if near := suggest.Closest(name, names[:]); near != "" {
		return fmt.Errorf("unknown field %.40q: did you mean %q?", name, near)
	}
	return fmt.Errorf("unknown field %.40q: valid fields are %s", name, strings.Join(names[:], ", "))
}

func (o *object) key(maxLen int) (string, error) {
	if o[fieldKey] != nil && o[fieldKey][0] != '"' {
		return "", fmt.Errorf(`the key %.40s is not a string: put it in quotes`, o[fieldKey])
	}
	key := jsonscan.String(o[fieldKey])
	if !utf8.ValidString(key) {
		return "", errors.New("the key is not valid UTF-8: save the file as UTF-8")
	}
	if o[fieldKeyBase64] != nil {
		exact, err := o.decoded(fieldKeyBase64)
		if err != nil {
			return "", err
		}
		// Like JSON, the conversion to runes replaces each byte that isn't UTF-8.
		if o[fieldKey] != nil && key != string([]rune(string(exact))) {
			return "", fmt.Errorf("key %.40q: \"key\" and \"key_base64\" differ: delete the field that is out of date",
				key)
		}
		key = string(exact)
	}
	switch {
	case key == "":
		return "", errors.New(`"key" is required and must be a non-empty string`)
	case len(key) > maxLen:
		return "", fmt.Errorf("key %.40q has %d bytes; the limit is %d", key, len(key), maxLen)
	}
	return key, nil
}

func (o *object) item(key string, opts Options) (item Item, err error) {
	item.Key = key
	if item.Value, err = o.value(); err != nil {
		return item, err
	}
	if len(item.Value) > opts.MaxValue {
		return item, fmt.Errorf("the value has %d bytes; the limit is %d", len(item.Value), opts.MaxValue)
	}
	item.Expires, err = o.expires(opts.Now)
	return item, err
}

func (o *object) value() ([]byte, error) {
	encoded, ok := jsonscan.Bool(o[fieldBase64])
	switch {
	case !ok && o[fieldBase64] != nil:
		return nil, errors.New(`"base64" must be true or false`)
	case encoded && o[fieldValueBase64] != nil:
		return nil, errors.New(`both "base64" and "value_base64" are set: delete one`)
	case o[fieldValueBase64] != nil:
		return o.exactValue()
	case o[fieldValue] == nil:
		return nil, errors.New(`"value" is required`)
	case encoded:
		return o.decoded(fieldValue)
	}
	if !bytes.ContainsAny(o[fieldValue], " \t\r\n") {
		return bytes.Clone(o[fieldValue]), nil
	}
	var short bytes.Buffer
	err := json.Compact(&short, o[fieldValue])
	return bytes.Clone(short.Bytes()), err // the clone drops the spare capacity that the indentation needed
}

// exactValue returns the bytes of value_base64, provided that value says the same.
func (o *object) exactValue() ([]byte, error) {
	exact, err := o.decoded(fieldValueBase64)
	if err == nil && o[fieldValue] != nil && !sameJSON(exact, o[fieldValue]) {
		return nil, errors.New(`"value" and "value_base64" differ: if you have edited "value", delete "value_base64"`)
	}
	return exact, err
}

// sameJSON reports whether two texts differ only in white space, escapes and the order of fields.
func sameJSON(a, b []byte) bool {
	var values [2]any
	for i, text := range [][]byte{a, b} {
		in := json.NewDecoder(bytes.NewReader(text))
		in.UseNumber()
		if !json.Valid(text) || in.Decode(&values[i]) != nil {
			return false
		}
	}
	return reflect.DeepEqual(values[0], values[1])
}

// decoded returns the bytes of a field in base64.
func (o *object) decoded(field int) ([]byte, error) {
	b, err := base64.StdEncoding.DecodeString(jsonscan.String(o[field]))
	if err != nil || o[field][0] != '"' {
		return nil, fmt.Errorf("%q must be a base64 string", names[field])
	}
	return b, nil
}

// expires returns when the key expires, in Unix milliseconds; 0 for never.
func (o *object) expires(now time.Time) (int64, error) {
	switch {
	case o[fieldTTL] != nil && o[fieldExpires] != nil:
		return 0, errors.New(`both "ttl" and "expires_ms" are set: delete one`)
	case o[fieldTTL] != nil:
		ttl, err := userinput.Duration(jsonscan.String(o[fieldTTL]))
		if err != nil || ttl <= 0 {
			return 0, fmt.Errorf(`"ttl" must be a positive duration, such as "90s" or "24h", not %.40s`,
				o[fieldTTL])
		}
		return now.Add(ttl).UnixMilli(), nil
	case o[fieldExpires] != nil:
		at, ok := jsonscan.Int(o[fieldExpires])
		if !ok || at < 0 {
			return 0, fmt.Errorf(`"expires_ms" must be a time in Unix milliseconds, not %.40s`, o[fieldExpires])
		}
		if at >= 1e9 && at < 1e10 { // probably seconds: as milliseconds, this is early in 1970
			return 0, fmt.Errorf(`"expires_ms" is %d, a time in 1970: if these are seconds, multiply by 1000`, at)
		}
		return min(at, 1<<62), nil
	}
	return 0, nil
}
