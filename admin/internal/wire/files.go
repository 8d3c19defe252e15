package wire

// RestartRequest is the body of POST /v1/worker/restart.
type RestartRequest struct {
	WaitMS *int64 `json:"wait_ms"`
	Part   string `json:"part,omitempty"`
}

// RollbackRequest is the body of POST /v1/releases/rollback.
type RollbackRequest struct {
	Release  *uint64 `json:"release"`
	Revision *uint64 `json:"revision"`
}

// ResetFilesRequest is the body of POST /v1/files/accept-loss and /v1/files/forget.
type ResetFilesRequest struct {
	Revision *uint64 `json:"revision"`
}

// Uploaded has the number of a new release, or of a put.
type Uploaded struct {
	Number uint64 `json:"number"`
}

// PathsRequest is the body of POST /v1/files/add and /v1/files/remove.
type PathsRequest struct {
	Paths []string `json:"paths"`
}
