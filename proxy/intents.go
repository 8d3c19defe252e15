package proxy

import "errors"

// ErrIntentRefused is wrapped by the error of a backend's FollowIntents if Discord refuses a privileged intent.
var ErrIntentRefused = errors.New("discord refuses an intent")
