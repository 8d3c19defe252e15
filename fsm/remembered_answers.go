package fsm

import "slices"

// Answer is Discord's answer to a request that created something. The cluster remembers it, so that a repeat of the
// request, as after a crash, gets this answer and isn't sent to Discord again.
type Answer struct {
	// Name identifies the request, and is the same for each repeat. A message's name is its nonce.
	Name string
	// Status is the HTTP status; 0 while it isn't known whether a message was created.
	Status int
	Body   []byte
	// Object names what was created, in the form of the path that deletes it. It is "" if the thing can't be deleted.
	Object string
	// Request is a hash of the request's body; 0 if it isn't known.
	Request uint64
	// Deleted means that the object is gone. The answer then has no body.
	Deleted bool
}

// storedAnswer is an Answer that stays until its event is done. An answer without an event stays until it expires.
type storedAnswer struct {
	Answer
	pos     uint64 // the event's position; 0 for none
	expires int64  // Unix milliseconds; 0 if the answer has an event
}

const (
	// StatusStep is the Status of an answer that holds the result of a handler's step.
	StatusStep = 1
	// statusClaim is the Status of an answer that says that a step with AtMostOnce has begun.
	statusClaim = 2
	// AnswerLife is how long an answer without an event is kept, in milliseconds.
	AnswerLife = 15 * 60 * 1000
	// MaxExpiringAnswers bounds the bytes of the answers without an event. Above the bound, the answers that would
	// expire first are dropped early.
	MaxExpiringAnswers = 16 << 20
	// answerOverhead is what an answer counts besides its body.
	answerOverhead = 300
)

// answerStore holds the answers that a bot remembers. All other fields are derived from byName.
type answerStore struct {
	byName   tree[string, storedAnswer]
	byEvent  map[uint64]names
	byObject map[string]names
	expiry   dueIndex
	expiring int64 // bytes of the answers in expiry
	digest   Digest
}

// names is a set of the names of answers.
type names map[string]struct{}

func newAnswerStore() answerStore {
	return answerStore{
		byName: newTree[string, storedAnswer](), expiry: newDueIndex(),
		byEvent: make(map[uint64]names), byObject: make(map[string]names),
	}
}

func addName[K comparable](index map[K]names, key K, name string) {
	if index[key] == nil {
		index[key] = make(names)
	}
	index[key][name] = struct{}{}
}

func dropName[K comparable](index map[K]names, key K, name string) {
	delete(index[key], name)
	if len(index[key]) == 0 {
		delete(index, key)
	}
}

// put adds an answer, or replaces the answer with the same name.
func (m *answerStore) put(a storedAnswer) {
	m.drop(a.Name)
	m.byName.Set(a.Name, a)
	m.digest.add(a.digest())
	if a.Object != "" {
		addName(m.byObject, a.Object, a.Name)
	}
	if a.pos != 0 {
		addName(m.byEvent, a.pos, a.Name)
		return
	}
	m.expiry.Set(due{a.expires, a.Name})
	m.expiring += a.weight()
}

// drop removes an answer, if it is there.
func (m *answerStore) drop(name string) {
	a, had := m.byName.Delete(name)
	if !had {
		return
	}
	m.digest.sub(a.digest())
	dropName(m.byObject, a.Object, name)
	if a.pos != 0 {
		dropName(m.byEvent, a.pos, name)
		return
	}
	m.expiry.Delete(due{a.expires, name})
	m.expiring -= a.weight()
}

// merge adds what is new in a to the stored answer with the same name. An answer goes from unknown to known to deleted,
// and from expiring to having an event, but never back. So repeats do no harm, in any order.
func (m *answerStore) merge(a storedAnswer) {
	had, there := m.byName.Get(a.Name)
	getsEvent := had.pos == 0 && a.pos != 0
	if there && !getsEvent {
		a.pos = had.pos
		a.expires = had.expires
	}
	if had.Request != 0 {
		a.Request = had.Request
	}
	if had.Status != 0 {
		a.Status = had.Status
		a.Body = had.Body
	} else {
		a.Body = slices.Clone(a.Body)
	}
	if had.Object != "" {
		a.Object = had.Object
	}
	a.Deleted = a.Deleted || had.Deleted
	if a.Deleted {
		a.Body = nil
		a.Object = ""
	}
	m.put(a)
}

// markDeleted records that an object is gone.
func (m *answerStore) markDeleted(object string) {
	for _, name := range sortedNames(m.byObject[object]) {
		m.merge(storedAnswer{Answer: Answer{Name: name, Deleted: true}})
	}
}

// expire drops the answers whose time is over, and the answers above MaxExpiringAnswers. It runs as part of other
// commands, so it costs no entry of the log.
func (m *answerStore) expire(now int64) {
	for range MaxExpire {
		first, ok := m.expiry.Min()
		if !ok {
			return
		}
		if first.at > now && m.expiring <= MaxExpiringAnswers {
			return
		}
		m.drop(first.key)
	}
}

// releaseAnswers drops the answers of an event that is neither pending nor a dead letter any more.
func (b *Bot) releaseAnswers(pos uint64) {
	if len(b.answers.byEvent[pos]) == 0 || b.Unfinished(pos) {
		return
	}
	for name := range b.answers.byEvent[pos] {
		b.answers.drop(name)
	}
}

// Unfinished reports whether the event at a position is pending, a dead letter, or waits for a consumer.
func (b *Bot) Unfinished(pos uint64) bool {
	for _, sh := range b.shards {
		if sh.isPending(pos) {
			return true
		}
	}
	_, dead := b.journal.dead.Get(pos)
	return dead || b.NeedsRun(pos)
}

// Answer returns the answer to the request of that name, unless it has expired by now, in Unix milliseconds. Its
// body is immutable.
func (b *Bot) Answer(name string, now int64) (Answer, bool) {
	a, ok := b.answers.byName.Get(name)
	if !ok {
		return Answer{}, false
	}
	if a.pos == 0 && a.expires <= b.answersClock(now) {
		return Answer{}, false
	}
	return a.Answer, true
}

// HasStep reports whether a handler has stored the result or the claim of a step for the event at a position.
func (b *Bot) HasStep(pos uint64) bool {
	for name := range b.answers.byEvent[pos] {
		a, _ := b.answers.byName.Get(name)
		if isStep := a.Status == StatusStep || a.Status == statusClaim; isStep && !a.Deleted {
			return true
		}
	}
	return false
}

// HasAnswerFor reports whether an answer tells of an object that isn't known to be deleted.
func (b *Bot) HasAnswerFor(object string) bool { return len(b.answers.byObject[object]) > 0 }

func (a *storedAnswer) weight() int64 { return int64(len(a.Body) + answerOverhead) }

func (a *storedAnswer) digest() Digest {
	w := writer{b: make([]byte, 0, len(a.Body)+128)}
	w.byte('a')
	a.wire(writing(&w))
	return w.hash()
}

func (a *storedAnswer) wire(x codec) {
	a.Answer.wire(x)
	x.uint(&a.pos)
	x.int(&a.expires)
}

func (a *Answer) wire(x codec) {
	x.string(&a.Name)
	x.int(&a.Status)
	x.bytes(&a.Body)
	x.string(&a.Object)
	x.uint(&a.Request)
	x.bool(&a.Deleted)
}

// asItem returns the answer for a snapshot, as an item of the key-value store with an empty key. An older version
// can read such a snapshot to its end, and then reports that it is too old for the snapshot's rules. If answers had a
// section of their own, the older version would report damage instead.
func (a *storedAnswer) asItem(bot string) *savedItem {
	var value writer
	a.wire(writing(&value))
	return &savedItem{bot: bot, KVItem: KVItem{Value: value.b}}
}

// loadAnswer restores an answer from the value of such an item.
func (b *Bot) loadAnswer(value []byte) error {
	r := &reader{b: value}
	var a storedAnswer
	a.wire(reading(r))
	b.answers.put(a)
	return r.end()
}
