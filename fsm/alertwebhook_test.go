package fsm

import (
	"strings"
	"testing"
)

func TestSettingsOutliveSnapshotsAndStripping(t *testing.T) {
	b := workerBench(t, "")
	config := `{"worker_settings":{"worker_reruns":"crash"},"alert_error_text":false}`
	first := &SetAlertWebhook{Bot: testBot, URL: "first"}
	b.must(&Configure{Bot: testBot, Rev: b.bot().ConfigRev, Config: []byte(config)},
		first, first, &SetAlertWebhook{Bot: testBot, Rev: 1, URL: "second"})
	b.wantCode(Conflict, first) // a late repeat
	b.wantCode(Refused, &SetAlertWebhook{Bot: testBot, Rev: 2, URL: strings.Repeat("x", MaxWebhookURL+1)})
	b.throughSnapshot()
	kept := b.bot().stripped()
	if kept.AlertWebhook.URL != "second" || kept.Config.WorkerSettings["worker_reruns"] != "crash" || kept.Config.AlertErrorText == nil {
		t.Errorf("%+v, %+v", kept.AlertWebhook, kept.Config)
	}
}

func TestHeartbeatOutlivesSnapshotsAndStripping(t *testing.T) {
	b := workerBench(t, "")
	first := &SetHeartbeat{SetAlertWebhook{Bot: testBot, URL: "first"}}
	b.must(first, first, &SetHeartbeat{SetAlertWebhook{Bot: testBot, Rev: 1, URL: "second"}})
	b.wantCode(Conflict, first) // a late repeat
	b.throughSnapshot()
	if kept := b.bot().stripped(); kept.Heartbeat.URL != "second" || kept.AlertWebhook.URL != "" {
		t.Errorf("%+v, %+v", kept.Heartbeat, kept.AlertWebhook)
	}
}

func TestRules9StoreNoRestartKeys(t *testing.T) {
	s := NewMachine().state
	s.Rules = 9
	config := `{"worker_max_memory":500000000,"worker_restart_at":"@daily"}`
	(&Configure{Bot: testBot, Config: []byte(config)}).apply(s)
	got := s.Bot(testBot).Config
	if got.WorkerMaxMemory != 0 || got.WorkerRestartAt != "" || s.Allows(new(SetHeartbeat)) ||
		s.Allows(new(RestartBySetting)) {
		t.Errorf("%+v", got)
	}
}

func TestRules9StoreNoSettings(t *testing.T) {
	s := NewMachine().state
	s.Rules = 9
	config := `{"worker_settings":{"worker_reruns":"crash"},"alert_error_text":false}`
	if res := (&Configure{Bot: testBot, Config: []byte(config)}).apply(s); res.Code != OK {
		t.Fatal(res)
	}
	if got := s.Bot(testBot).Config; got.WorkerSettings != nil || got.AlertErrorText != nil || s.Allows(new(SetAlertWebhook)) {
		t.Errorf("%+v", got)
	}
}
