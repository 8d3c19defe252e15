// Package payload decodes Discord's events and objects into disgo's types. Discord adds kinds of channels and the like
// at any time, and disgo rejects a whole event that contains an unknown one. This package drops the unknown part
// instead, where that can't mislead a handler. It also fills in the fields that disgo leaves empty or misreads.
package payload

import (
	"errors"
	"fmt"

	"github.com/disgoorg/disgo/gateway"
)

// UnreadableError says that disgo can't read an event, even without the parts that may be dropped.
// It never quotes a value.
type UnreadableError struct {
	Event string // its gateway name
	Into  string // the Go type
	Field string // the field that disgo fails on, such as "member.roles"; empty if unknown
}

// Error implements error.
func (e *UnreadableError) Error() string {
	text := fmt.Sprintf("disgo can't decode %s as %s", e.Event, e.Into)
	if e.Field != "" {
		text += fmt.Sprintf(": unsupported value in field %q", e.Field)
	}
	return text
}

// Decode decodes the d of an event. Parts that disgo can't read are dropped or repaired where that is safe (see
// repairRoles, repairLists, repairClick and repairChannel); otherwise the error is an UnreadableError. A panic in disgo
// counts as a decoding error.
func Decode(event string, d []byte) (gateway.EventData, error) {
	interaction := event == string(gateway.EventTypeInteractionCreate)
	if interaction {
		d = addRecipient(d)
	}
	v, err := decode(event, d)
	if err == nil {
		return v, nil
	}
	reads := func(d []byte) bool {
		_, err := decode(event, d)
		return err == nil
	}
	d = repairRoles(event, d)
	if interaction {
		d = repairChannel(repairClick(d), reads)
	}
	d = repairLists(d, reads)
	if v, err := decode(event, d); err == nil {
		return v, nil
	}
	return nil, &UnreadableError{event, fmt.Sprintf("%T", Sample(event)), failingField(d, reads)}
}

var errPanic = errors.New("disgo panicked while decoding the event")

// decode is disgo's decoding with the fields that its client fills in. A panic is an error.
func decode(event string, d []byte) (v gateway.EventData, err error) {
	defer func() {
		if recover() != nil {
			v = nil
			err = errPanic
		}
	}()
	v, err = unmarshal(gateway.EventType(event), d)
	return filled(v), err
}

// Sample returns an almost empty value of the type that an event has in disgo.
func Sample(event string) gateway.EventData {
	least := "{}"
	switch gateway.EventType(event) {
	case gateway.EventTypeInteractionCreate:
		least = `{"type":1}`
	case gateway.EventTypeIntegrationCreate, gateway.EventTypeIntegrationUpdate:
		least = `{"type":"twitch"}`
	}
	v, _ := decode(event, []byte(least)) // v has the right type even after an error
	return v
}
