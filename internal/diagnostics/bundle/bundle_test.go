package bundle

import (
	"archive/zip"
	"bytes"
	"io"
	"slices"
	"testing"
)

func TestHide(t *testing.T) {
	for in, want := range map[string]string{
		"the value hunter22 is named":                                             "the value [hidden] is named",
		`{"token":"abcdefgh","n":1}`:                                              `{"token":"[hidden]","n":1}`,
		`{"error":"GET {\"api_key\": \"abcdefgh\"}"}`:                             `{"error":"GET {\"api_key\": \"[hidden]\"}"}`,
		"Authorization: Bot abc.defg":                                             "Authorization: Bot [hidden]",
		"POST https://discord.com/api/v10/webhooks/123456/AbC-d_e?x: no":          "POST https://discord.com/api/v10/webhooks/123456/[hidden]?x: no",
		"redis://user:hunter2@10.0.0.1/0":                                         "redis://[hidden]10.0.0.1/0",
		"bnjoin.abc.def.ghi":                                                      "bnjoin.[hidden]",
		"MTIzNDU2Nzg5MDEyMzQ1Njc4.GabcdE.abcdefghijklmnopqrstuvwxyz0123456789ab!": "[hidden]!",
		// What helps to find a fault stays.
		`{"level":"info","msg":"no token","code":"no_bot_token","shard":3}`: `{"level":"info","msg":"no token","code":"no_bot_token","shard":3}`,
		"joe at 10.0.0.1:7101, term 12, guild 81384788765712384":            "joe at 10.0.0.1:7101, term 12, guild 81384788765712384",
		"goroutine 7 [select, 2 minutes]:\nmain.run(0xc000012345)":          "goroutine 7 [select, 2 minutes]:\nmain.run(0xc000012345)",
	} {
		if got := string(Redact([]byte(in), []string{"hunter22", "", "no"})); got != want {
			t.Errorf("%q\n became %q\n    want %q", in, got, want)
		}
	}
}

func TestSecrets(t *testing.T) {
	got := Secrets([]string{"DISCORD_TOKEN=abcdefg", "BOTNODE_TOKEN_FILE=/run/token", "MYBOT_DATABASE_URL=postgres://a:b@c", "HOME=/home/joe", "API_KEY=x", "odd"})
	if want := []string{"abcdefg", "postgres://a:b@c"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestArchives(t *testing.T) {
	var parts [][]byte
	for _, id := range []string{"joe", "mike"} {
		part, err := Pack(id, []File{{"log.txt", []byte("a hunter22 of " + id)}, {"heap.pprof", []byte("hunter22")}}, []string{"hunter22"})
		if err != nil {
			t.Fatal(err)
		}
		parts = append(parts, part)
	}
	var whole bytes.Buffer
	if err := Join(&whole, parts); err != nil {
		t.Fatal(err)
	}
	z, err := zip.NewReader(bytes.NewReader(whole.Bytes()), int64(whole.Len()))
	if err != nil || len(z.File) != 4 {
		t.Fatalf("%v, %v", z, err)
	}
	for name, want := range map[string]string{"mike/log.txt": "a [hidden] of mike", "joe/heap.pprof": "hunter22"} {
		f, err := z.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(f); err != nil || string(got) != want {
			t.Errorf("%s: %q, %v; want %q", name, got, err, want)
		}
	}
}
