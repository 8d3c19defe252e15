package forward

import "testing"

func TestFullBatchesDontStarveRiders(t *testing.T) {
	t.Parallel()
	p, done := New(Options{MaxBatchBytes: 8}), func([]byte, error) {}
	defer func() { _ = p.Close() }()
	p.SubmitRider([]byte("rider"), done)
	p.Submit([]byte("large one"), done)
	p.Submit([]byte("large two"), done)
	p.FlushRiders()
	for _, want := range []string{"large one", "rider", "large two"} {
		if got := p.takeBatch(); len(got) != 1 || string(got[0].bytes) != want {
			t.Fatalf("a batch of %v, want %q alone", got, want)
		}
	}
}

func TestWhichBatchesWaitAtTheLeader(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		batch []command
		want  bool
	}{
		"shared, with a rider":       {[]command{{urgency: shares}, {urgency: rides}}, true},
		"shared, with an urgent one": {[]command{{urgency: shares}, {urgency: atOnce}}, false},
		"riders that are due":        {[]command{{urgency: rides}}, false},
	} {
		if got := isShared(tt.batch); got != tt.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
