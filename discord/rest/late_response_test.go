package rest

import (
	"io"
	"net/http"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/internal/events/deferral"
)

func TestResponseWithoutItsMessageHasNoResource(t *testing.T) {
	discord := &script{replies: []func(*http.Request) (*http.Response, error){broken}}
	late := Late{Interaction: deferral.Interaction{ID: 5, Type: 2}, API: "https://discord.test", Transport: discord}
	res, err := late.Pretend(t.Context(), &FirstAnswer{Type: deferral.Message, withResponse: true})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = res.Body.Close() }()
	body, _ := io.ReadAll(res.Body)
	if got := gjson.GetBytes(body, "[interaction.id,interaction.type,resource]").Raw; got != `["5",2]` {
		t.Errorf("the response is %s", body)
	}
}
