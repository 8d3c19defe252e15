package tracing

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"
	"unicode"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
)

const (
	// Each variable of the exporter has a general name and a name for traces. If both are set, the name for traces
	// wins.
	general   = "OTEL_EXPORTER_OTLP_"
	forTraces = general + "TRACES_"

	protocol       = "http/protobuf"
	defaultTimeout = 10 * time.Second
)

// settings are those of the exporter. The library would skip a variable that it can't use, and send spans without it.
type settings struct {
	url         *url.URL
	header      map[string]string // secret
	timeout     time.Duration
	compression otlptracehttp.Compression
	tls         *tls.Config
}

// variables reads the environment.
type variables func(string) string

// get returns a variable of the exporter, and the name under which it was found.
func (v variables) get(suffix string) (value, name string) {
	value = strings.TrimSpace(v(forTraces + suffix))
	if value != "" {
		return value, forTraces + suffix
	}
	return strings.TrimSpace(v(general + suffix)), general + suffix
}

// wantSpans reports whether spans are to be sent.
func (v variables) wantSpans() bool {
	endpoint, _ := v.get("ENDPOINT")
	disabled := strings.EqualFold(v("OTEL_SDK_DISABLED"), "true") ||
		strings.EqualFold(v("OTEL_TRACES_EXPORTER"), "none")
	return endpoint != "" && !disabled
}

func readSettings(v variables) (s settings, err error) {
	if v == nil || !v.wantSpans() {
		return s, ErrOff
	}
	for _, read := range []func(variables) error{s.readFormat, s.readURL, s.readHeader, s.readTimeout, s.readTLS} {
		if err := read(v); err != nil {
			return s, err
		}
	}
	return s, nil
}

func (s *settings) readFormat(v variables) error {
	if value := v("OTEL_TRACES_EXPORTER"); value != "" && !strings.Contains(strings.ToLower(value), "otlp") {
		return fmt.Errorf("OTEL_TRACES_EXPORTER: unsupported exporter %q: use otlp or none", value)
	}
	if value, name := v.get("PROTOCOL"); value != "" && !strings.EqualFold(value, protocol) {
		return fmt.Errorf("%s: unsupported protocol %q: use %s, and the collector's HTTP port, usually 4318",
			name, value, protocol)
	}
	value, name := v.get("COMPRESSION")
	if strings.EqualFold(value, "gzip") {
		s.compression = otlptracehttp.GzipCompression
	} else if value != "" && !strings.EqualFold(value, "none") {
		return fmt.Errorf("%s: unsupported compression %q: use gzip or none", name, value)
	}
	return nil
}

// readURL reads the collector's URL. Its error doesn't quote the URL, which may contain a password.
func (s *settings) readURL(v variables) error {
	value, name := v.get("ENDPOINT")
	u, err := url.Parse(value)
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https")
	if !isHTTP || u.Host == "" {
		return fmt.Errorf("%s: invalid URL: expected one like http://localhost:4318", name)
	}
	if name == general+"ENDPOINT" {
		u.Path = cmp.Or(u.Path, "/") // or the result would be a relative path
		u = u.JoinPath("v1/traces")
	}
	s.url = u
	return nil
}

func (s *settings) readHeader(v variables) error {
	list, name := v.get("HEADERS")
	s.header = map[string]string{}
	for i, pair := range strings.Split(list, ",") {
		if strings.TrimSpace(pair) == "" {
			continue
		}
		key, escaped, ok := strings.Cut(pair, "=")
		key = strings.TrimSpace(key)
		value, err := url.PathUnescape(strings.TrimSpace(escaped))
		if !ok || err != nil || key == "" || strings.ContainsAny(key, " :") ||
			strings.ContainsFunc(key+value, unicode.IsControl) {
			return fmt.Errorf("%s: header %d is invalid: write name=value, with the value percent-encoded", name, i+1)
		}
		s.header[strings.ToLower(key)] = value
	}
	return nil
}

func (s *settings) readTimeout(v variables) error {
	s.timeout = defaultTimeout
	value, name := v.get("TIMEOUT")
	if value == "" {
		return nil
	}
	ms, err := strconv.ParseUint(value, 10, 31)
	if err != nil {
		return fmt.Errorf("%s: invalid timeout %q: give a number of milliseconds", name, value)
	}
	s.timeout = time.Duration(ms) * time.Millisecond
	return nil
}

func (s *settings) readTLS(v variables) error {
	s.tls = &tls.Config{MinVersion: tls.VersionTLS12}
	if file, name := v.get("CERTIFICATE"); file != "" {
		pem, err := os.ReadFile(file)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		s.tls.RootCAs = x509.NewCertPool()
		if !s.tls.RootCAs.AppendCertsFromPEM(pem) {
			return fmt.Errorf("%s: %s has no certificate in PEM format", name, file)
		}
	}
	if file, name := v.get("CLIENT_CERTIFICATE"); file != "" {
		key, keyName := v.get("CLIENT_KEY")
		pair, err := tls.LoadX509KeyPair(file, key)
		if err != nil {
			return fmt.Errorf("%s and %s: %w", name, keyName, err)
		}
		s.tls.Certificates = []tls.Certificate{pair}
	}
	return nil
}
