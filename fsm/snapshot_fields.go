package fsm

import (
	"bytes"
	"fmt"
)

// addedFields has a row for each field that the state has gained since rules 11. The row is all that the field needs to
// be in snapshots and in the digest. A row's index is the field's number in snapshots, and is never reused.
var addedFields = [...]savedField{
	0: addedField[Shard, bool]{
		rules:   rulesRepair,
		holders: (*State).allShards,
		field:   func(sh *Shard) *bool { return &sh.AwaitsRepair },
		wire:    codec.bool,
	},
	1: addedField[Node, bool]{
		rules:   RulesOutdated,
		holders: func(s *State) []*Node { return sortedValues(s.nodes) },
		field:   func(n *Node) *bool { return &n.Outdated },
		wire:    codec.bool,
	},
	2: addedField[Node, bool]{
		rules:   rulesSlowDisk,
		holders: func(s *State) []*Node { return sortedValues(s.nodes) },
		field:   func(n *Node) *bool { return &n.HasSlowDisk },
		wire:    codec.bool,
	},
	3: addedField[Copy, bool]{
		rules:   rulesLoading,
		holders: (*State).allCopies,
		field:   func(cp *Copy) *bool { return &cp.IsLoading },
		wire:    codec.bool,
	},
	4: addedField[Copy, bool]{
		rules:   rulesDrainsOn,
		holders: (*State).allCopies,
		field:   func(cp *Copy) *bool { return &cp.IsDrained },
		wire:    codec.bool,
	},
	5: addedField[Bot, bool]{
		rules:   rulesOldPermits,
		holders: (*State).botsAndRemoved,
		field:   func(b *Bot) *bool { return &b.HasForgottenPermit },
		wire:    codec.bool,
	},
	6: addedField[AdminTokens, []endedLogin]{
		rules:   rulesLogouts,
		holders: func(s *State) []*AdminTokens { return []*AdminTokens{&s.adminTokens} },
		field:   func(t *AdminTokens) *[]endedLogin { return &t.ended },
		wire:    wireEndedLogins,
	},
	7: addedField[Bot, Unnamed]{
		rules:   rulesFoundFiles,
		holders: (*State).botsAndRemoved,
		field:   func(b *Bot) *Unnamed { return &b.Files.Unnamed },
		wire:    func(x codec, u *Unnamed) { u.wire(x) },
	},
	8: addedField[Bot, []string]{
		rules:   rulesOwnBackups,
		holders: (*State).botsAndRemoved,
		field:   func(b *Bot) *[]string { return &b.Files.BackedUp },
		wire:    codec.strings,
	},
	9: addedField[Bot, Trial]{
		rules:   RulesTrials,
		holders: (*State).botsAndRemoved,
		field:   func(b *Bot) *Trial { return &b.Trial },
		wire:    func(x codec, t *Trial) { t.wire(x) },
	},
	10: addedField[Bot, []Outcome]{
		rules:   RulesTrials,
		holders: (*State).botsAndRemoved,
		field:   func(b *Bot) *[]Outcome { return &b.outcomes },
		wire:    wireOutcomes,
	},
}

// savedField is an addedField of any type.
type savedField interface {
	// encode returns the field's values in s, or nil if there is nothing to save.
	encode(s *State) []byte
	decode(s *State, r *reader)
}

// addedField describes a field of the type Value in the struct Holder.
//
// A value is saved with the index of its holder. Zero values are left out, so a state that doesn't use the field has
// the same bytes and digest as in a version without the field.
type addedField[Holder, Value any] struct {
	// rules are the first rules under which a command may set the field. Under earlier rules the field isn't saved,
	// because nodes of older versions must be able to read the snapshot, and must have the same digest.
	rules uint64
	// holders returns all structs that have the field, in an order that depends on no added field and on no map's
	// order. They must be part of the metadata, since journals, stores and caches are read later.
	holders func(*State) []*Holder
	field   func(*Holder) *Value
	wire    func(codec, *Value)
}

func (f addedField[Holder, Value]) encode(s *State) []byte {
	if !s.hasRules(f.rules) {
		return nil
	}
	// Values are compared by their bytes, because an empty list must count as zero whether or not it is nil.
	var zero, value, all writer
	f.wire(writing(&zero), new(Value))
	for index, holder := range f.holders(s) {
		value.b = value.b[:0]
		f.wire(writing(&value), f.field(holder))
		if !bytes.Equal(value.b, zero.b) {
			all.uint(uint64(index))
			all.bytes(value.b)
		}
	}
	return all.b
}

func (f addedField[Holder, Value]) decode(s *State, r *reader) {
	holders := f.holders(s)
	for len(r.b) > 0 {
		index := r.uint()
		if index >= uint64(len(holders)) {
			r.fail("a saved field belongs to something that isn't in the snapshot")
			return
		}
		r.within(func(x codec) { f.wire(x, f.field(holders[index])) })
	}
}

// encodeAddedFields returns the number and the values of each added field that has something to save.
func (s *State) encodeAddedFields() []byte {
	var w writer
	for number, f := range addedFields {
		if values := f.encode(s); len(values) > 0 {
			w.uint(uint64(number))
			w.bytes(values)
		}
	}
	return w.b
}

func (s *State) decodeAddedFields(r *reader) {
	for len(r.b) > 0 {
		number := r.uint()
		switch {
		case number < uint64(len(addedFields)):
			r.within(func(values codec) { addedFields[number].decode(s, values.r) })
		case s.Rules > KnownRules:
			_ = r.bytes() // ReadSnapshot goes on to the end, and then reports the newer rules
		default:
			r.fail(fmt.Sprintf("the snapshot has the unknown field %d: upgrade this node", number))
		}
	}
}

// allShards returns the shards of all bots, in the order of the bots' names and then of the shards' keys.
func (s *State) allShards() (all []*Shard) {
	for _, b := range sortedValues(s.bots) {
		all = append(all, b.sortedShards()...)
	}
	return all
}
