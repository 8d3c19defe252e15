package shard

// redactedError is a handler's error without the secrets in its text.
type redactedError struct {
	text string
	err  error
}

func (e redactedError) Error() string { return e.text }
func (e redactedError) Unwrap() error { return e.err }

// redact removes secrets from a handler's error before the error is shortened, logged, or stored with its entry.
func (m *Manager) redact(err error) error {
	if err == nil {
		return nil
	}
	return redactedError{m.o.Hide(err.Error()), err}
}
