package testproc

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"testing"
)

// Response reads an HTTP answer off a connection.
func Response(t testing.TB, c net.Conn) (status int, text string) {
	t.Helper()
	res, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatalf("no answer: %v", err)
	}
	defer func() { _ = res.Body.Close() }()
	b, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatalf("half an answer: %v", err)
	}
	return res.StatusCode, string(b)
}
