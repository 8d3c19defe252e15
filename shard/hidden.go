package shard

// hiddenError is a handler's error without the secrets in its text.
type hiddenError struct {
	text string
	err  error
}

func (e hiddenError) Error() string { return e.text }
func (e hiddenError) Unwrap() error { return e.err }

// hidden removes secrets from a handler's error before that is shortened, logged, or stored with its entry.
func (m *Manager) hidden(err error) error {
	if err == nil {
		return nil
	}
	return hiddenError{m.o.Hide(err.Error()), err}
}
