package botnode

import (
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode/node"
)

func TestTaskWritesToTheNodesLog(t *testing.T) {
	t.Parallel()
	core, logs := observer.New(zap.InfoLevel)
	n, err := node.New(node.Options{
		ID: "joe", Memory: node.NewMemory(), ClusterAddr: "127.0.0.1:0", Bots: []*node.Bot{{Name: "shop", Token: "t"}}, Logger: zap.New(core),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = n.Kill() }()
	b := New()
	rt := newRuntime(b, "shop")
	rt.attach(n)
	defer rt.close()
	(&Task{bot: b}).Logger().Info("shard is here", "shard", 3)
	if logs.FilterMessage("shard is here").FilterField(zap.String("bot", "shop")).FilterField(zap.Int64("shard", 3)).Len() != 1 {
		t.Errorf("the log has %+v", logs.All())
	}
}
