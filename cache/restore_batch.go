package cache

import (
	"runtime"

	"github.com/botnode/botnode/cache/internal/packed"
)

// restoreBatchBytes is about how much text a batch has.
const restoreBatchBytes = 256 << 10

// restoreBatch is a batch of objects of one kind that are read from a snapshot. Packing and hashing take
// longer than reading, so each batch does both in its own goroutine.
type restoreBatch struct {
	kind   Kind
	packed bool // the texts are records of stream, not JSON
	stream packed.Decoder
	keys   []key
	seqs   []uint64
	texts  []byte
	ends   []int // where each text ends

	ready   chan struct{} // closed once the fields below are set
	recs    []rec
	stored  []byte // the texts of recs
	bytes   int64  // as a table counts them
	sum     Digest
	invalid bool
}

// text returns the i-th object as it was read. The result is valid until the batch is used again.
func (l *restoreBatch) text(i int) []byte {
	from := 0
	if i > 0 {
		from = l.ends[i-1]
	}
	return l.texts[from:l.ends[i]]
}

// pack makes records of the texts.
func (l *restoreBatch) pack() {
	defer close(l.ready)
	var h Digest
	var buf, json []byte
	for i, k := range l.keys {
		from := len(l.stored)
		ok := true
		if l.packed {
			l.stored, json, ok = l.stream.Decode(l.stored, json[:0], l.text(i))
		} else {
			json = l.text(i)
			l.stored = pack(l.stored, l.kind, borrow(json))
		}
		if !ok || len(json) < len("{}") || json[0] != '{' {
			l.invalid = true
			return
		}
		l.recs = append(l.recs, rec{text: packed.Text(borrow(l.stored[from:])), seq: l.seqs[i]})
		l.bytes += int64(len(json)) + overhead
		h, buf = hash(buf, uint8(l.kind), k, borrow(json))
		l.sum.add(h)
	}
}

// objectLoader inserts a snapshot's objects. They come sorted by kind and key, so the trees are built by
// appending.
type objectLoader struct {
	c       *Cache
	packed  bool // the snapshot has the packed format
	stream  packed.Decoder
	batch   *restoreBatch   // the batch being read; nil at first
	packing []*restoreBatch // in order
	idle    []*restoreBatch // finished batches, for reuse

	kind     Kind  // the kind being inserted
	channels []key // {channel or thread, guild}
	members  []key // {user, guild}; sorted once complete, then consumed as users are inserted
}

// batchFor returns the batch to add an object of a kind to.
func (o *objectLoader) batchFor(kind Kind) (*restoreBatch, error) {
	if l := o.batch; l != nil && l.kind == kind && len(l.texts) < restoreBatchBytes {
		return l, nil
	}
	err := o.flush(2 * runtime.GOMAXPROCS(0))
	o.batch = &restoreBatch{}
	if n := len(o.idle); n > 0 {
		o.batch = o.idle[n-1]
		o.idle = o.idle[:n-1]
	}
	o.batch.kind = kind
	o.batch.packed = o.packed && dense[kind]
	o.batch.ready = make(chan struct{})
	return o.batch, err
}

// flush starts packing the current batch. Then it inserts the oldest batches, until the number of batches in flight is
// no higher than the parameter most.
func (o *objectLoader) flush(most int) error {
	if o.batch != nil {
		o.batch.stream = o.stream
		go o.batch.pack()
		o.packing = append(o.packing, o.batch)
		o.batch = nil
	}
	for len(o.packing) > most {
		l := o.packing[0]
		o.packing = o.packing[1:]
		<-l.ready
		if err := o.insert(l); err != nil {
			return err
		}
		o.idle = append(o.idle, &restoreBatch{
			keys: l.keys[:0], seqs: l.seqs[:0], texts: l.texts[:0],
			ends: l.ends[:0], recs: l.recs[:0], stored: l.stored[:0],
		})
	}
	return nil
}

// insert adds the objects of a packed batch to their table, and collects the keys from which indexBefore builds the
// indexes.
func (o *objectLoader) insert(l *restoreBatch) error {
	if err := o.indexBefore(l.kind); err != nil {
		return err
	}
	if l.invalid {
		return errEntry
	}
	t := &o.c.tables[l.kind]
	t.bytes += l.bytes
	for i, k := range l.keys {
		if l.kind == Users && !o.member(k.a) {
			return errEntry
		}
		t.recs.add(k, l.recs[i])
		switch l.kind {
		case Channels, Threads:
			o.channels = append(o.channels, key{k.b, k.a})
		case Members:
			o.members = append(o.members, key{k.b, k.a})
		case Messages:
			o.c.by.linkMessage(l.kind, k, borrow(l.text(i)))
		}
	}
	o.c.sum.add(l.sum)
	return nil
}

// member reports whether a user is a cached member. Calls must come in ascending order of users.
func (o *objectLoader) member(user uint64) bool {
	for len(o.members) > 0 && o.members[0].a < user {
		o.members = o.members[1:]
	}
	return len(o.members) > 0 && o.members[0].a == user
}

// indexBefore builds the indexes of the kinds that come before kind. All objects of those kinds have been inserted.
func (o *objectLoader) indexBefore(kind Kind) error {
	for ; o.kind < kind; o.kind++ {
		switch o.kind {
		case Threads: // threads come after channels, so both kinds are complete
			o.channels = sortStable(o.channels, groupOf)
			for i, k := range o.channels {
				if i > 0 && o.channels[i-1].a == k.a {
					return errEntry // an id is in one guild, and is either a channel or a thread
				}
				o.c.index.channels.add(key{k.a, 0}, k.b)
			}
			o.channels = nil
		case Members:
			o.members = sortStable(o.members, groupOf) // they came in the order of guilds
			for _, k := range o.members {
				o.c.index.userGuilds.add(k, struct{}{})
			}
		}
	}
	return nil
}

func groupOf(k key) uint64 { return k.a }

// end inserts the remaining batches.
func (o *objectLoader) end() error {
	if o.kind == kindCount {
		return nil
	}
	if err := o.flush(0); err != nil {
		return err
	}
	return o.indexBefore(kindCount)
}
