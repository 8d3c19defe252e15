package api_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"

	"github.com/botnode/botnode/admin/api"
)

// Read a key, and write it only if nobody has changed it since.
func Example() {
	node := httptest.NewServer(http.HandlerFunc(fakeNode))
	defer node.Close()

	ctx := context.Background()
	client := &api.Client{BaseURL: node.URL, Token: "an admin token"}
	item, err := client.KV(ctx, "prefix", api.Linearizable)
	if err != nil {
		fmt.Println(err, api.Hint(err))
		return
	}
	fmt.Printf("%s at version %d\n", item.Value, item.Version)

	_, err = client.PutKV(ctx, "prefix", []byte(`"?"`), &item.Version)
	if errors.Is(err, api.ErrConflict) {
		fmt.Println("somebody else wrote first")
	}
	if e, ok := errors.AsType[*api.APIError](err); ok {
		fmt.Println(e.Status, e.Code)
	}
	// Output:
	// "!" at version 7
	// somebody else wrote first
	// 412 conflict
}

// fakeNode stands in for a node, such as http://127.0.0.1:7201.
func fakeNode(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodGet {
		_, _ = io.WriteString(w, `{"key":"prefix","value":"!","version":7}`)
		return
	}
	w.WriteHeader(http.StatusPreconditionFailed)
	_, _ = io.WriteString(w, `{"error":{"code":"conflict","message":"the key has changed"}}`)
}
