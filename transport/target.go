package transport

import "strings"

// To combines a node's id and address for Call and for streams, which then send nothing if another node answers there.
// Nodes move, so a remembered address may now belong to another peer, or to this node, and a vote or an entry must not
// be attributed to the wrong node.
func To(id, addr string) string { return id + "@" + addr }

// target is the inverse of To. id is "" for a plain address.
func target(to string) (id, addr string) {
	if id, addr, found := strings.Cut(to, "@"); found {
		return id, addr
	}
	return "", to
}

// expect returns an error if id is set and p is another node.
func expect(id string, p Peer, addr string) error {
	if id == "" || p.ID == id {
		return nil
	}
	return &RefusedError{Reason: ErrWrongPeer, Addr: addr, Message: "expected " + id + ", got " + p.ID}
}
