package main

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"flag"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestOptions(t *testing.T) {
	t.Setenv("DISCORDSIM_TOKEN", "a.b.c")
	o, err := options([]string{"-guilds=7", "-identify-window=1s", "-no-route-limits", "-seq-holes=5", "-log"})
	if err != nil {
		t.Fatal(err)
	}
	if o.Guilds != 7 || o.IdentifyWindow != time.Second || !o.NoRouteLimits || o.SeqHoles != 5 || !o.jsonLog || o.Token != "a.b.c" ||
		o.Latency != 100*time.Millisecond {
		t.Errorf("%+v", o)
	}
	if _, err := options([]string{"stray"}); !errors.Is(err, errArgs) {
		t.Errorf("stray argument: %v", err)
	}
	if o, err := options([]string{"-latency=0", "-latency-max=50ms"}); err != nil || o.Latency >= 0 || o.LatencyMax != 50*time.Millisecond {
		t.Errorf("latency %v to %v: %v", o.Latency, o.LatencyMax, err)
	}
	if _, err := options([]string{"-latency=-1s"}); !errors.Is(err, errArgs) {
		t.Errorf("negative latency: %v", err)
	}
	if code := run([]string{"-no-such-flag"}); code != 2 {
		t.Errorf("usage: exit code %d", code)
	}
	if _, err := options([]string{"-help"}); !errors.Is(err, flag.ErrHelp) {
		t.Errorf("help: %v", err)
	}
}

func TestTLSServesHTTP2AndCompressesErrors(t *testing.T) {
	file := filepath.Join(t.TempDir(), "[sim] cert.pem")
	o, err := options([]string{"-tls", file, "-latency=0"})
	if err != nil {
		t.Fatal(err)
	}
	srv, err := start(o)
	if err != nil {
		t.Fatal(err)
	}
	defer srv.Close()
	certificate, err := os.ReadFile(file)
	roots := x509.NewCertPool()
	if err != nil || !roots.AppendCertsFromPEM(certificate) || bytes.Contains(certificate, []byte("KEY-")) {
		t.Fatalf("the file has %q: %v", certificate, err)
	}
	client := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}}
	defer client.CloseIdleConnections()
	res, err := client.Get(srv.APIURL() + "/users/@me")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = res.Body.Close() }()
	body, _ := io.ReadAll(res.Body)
	if res.ProtoMajor != 2 || !res.Uncompressed || !bytes.Contains(body, []byte("401: Unauthorized")) {
		t.Errorf("%s, compressed %t: %s", res.Proto, res.Uncompressed, body)
	}
}
