package controller

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"
)

// hostWithMailbox has one copy, whose id is 9.
func hostWithMailbox() (*Host, *mailbox) {
	m := newMailbox()
	return &Host{copies: map[uint64]*Copy{9: {mailbox: m}}}, m
}

func (m *mailbox) unreadFrom(sender uint64) (data []byte) {
	for _, message := range m.unread {
		if message.Copy == sender {
			data = append(data, message.Data...)
		}
	}
	return data
}

// TestEachByteArrivesOnce: a try may repeat any earlier part of its stream, and may bring nothing new.
func TestEachByteArrivesOnce(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	h, m := hostWithMailbox()
	var streams [2][]byte
	for range 2000 {
		sender := r.IntN(len(streams))
		from := r.IntN(len(streams[sender]) + 1)
		for range r.IntN(4) {
			streams[sender] = append(streams[sender], byte(r.Uint32()))
		}
		stream := streams[sender]
		from = min(from, len(m.unreadFrom(uint64(sender))))
		to := len(stream)
		if isLate := r.IntN(3) == 0; isLate {
			to = from + r.IntN(to-from+1)
		}
		d := delivery{from: uint64(sender), to: 9, offset: uint64(from), data: stream[from:to]}
		if err := h.Deliver(d.encode()); err != nil {
			t.Fatal(err)
		}
		if got := m.unreadFrom(d.from); len(got) < to || !bytes.HasPrefix(stream, got) {
			t.Fatalf("after the bytes %d to %d: %x, want %x", from, to, got, stream)
		}
	}
}

func TestAFullMailboxRefusesOnlyNewBytes(t *testing.T) {
	_, m := hostWithMailbox()
	first := delivery{from: 1, data: []byte("ab")}
	second := delivery{from: 1, offset: 2, data: []byte("cd")}
	m.unreadBytes = maxMailbox
	if err := errors.Join(m.receive(&first), m.receive(&first)); err != nil {
		t.Fatal(err)
	}
	if err := m.receive(&second); !errors.Is(err, errMailboxFull) {
		t.Fatalf("beyond the bound: %v", err)
	}
	m.unreadBytes = 0
	if err := m.receive(&second); err != nil || string(m.unreadFrom(1)) != "abcd" {
		t.Errorf("the next try: %q, %v", m.unreadFrom(1), err)
	}
}

func TestDeliverRefuses(t *testing.T) {
	h, _ := hostWithMailbox()
	forAnother := delivery{from: 1, to: 8, data: []byte("a")}
	if err := h.Deliver(forAnother.encode()); !errors.Is(err, errNoReceiver) {
		t.Errorf("for an unknown copy: %v", err)
	}
	for size := range deliveryHeader {
		if h.Deliver(make([]byte, size)) == nil {
			t.Errorf("%d bytes are taken", size)
		}
	}
}
