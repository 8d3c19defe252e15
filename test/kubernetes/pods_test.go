//go:build linux

package kubernetes

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"

	"github.com/botnode/botnode/internal/testkit/wait"
)

// pod is what the tests want to know of one.
type pod struct {
	Metadata struct{ Name, UID, DeletionTimestamp string }
	Status   struct {
		Phase, PodIP      string
		Conditions        []struct{ Type, Status string }
		ContainerStatuses []struct{ RestartCount int }
	}
}

func (p pod) running() bool { return p.Status.Phase == "Running" }

func (p pod) ready() bool {
	return slices.ContainsFunc(p.Status.Conditions, func(c struct{ Type, Status string }) bool { return c.Type == "Ready" && c.Status == "True" })
}

// pods returns the pods by their names.
func (s *site) pods() map[string]pod {
	s.t.Helper()
	out, err := exec.CommandContext(s.t.Context(), "kubectl", "get", "pods", "--output", "json").Output()
	must(s.t, err)
	var list struct{ Items []pod }
	must(s.t, json.Unmarshal(out, &list))
	all := map[string]pod{}
	for _, p := range list.Items {
		all[p.Metadata.Name] = p
	}
	return all
}

// until waits until there are n pods, and all are as they should be. None may have been restarted: whatever befalls
// them here is no reason for it.
func (s *site) until(n int, what string, well func(pod) bool) {
	s.t.Helper()
	wait.For(s.t, what, func() error {
		all := s.pods()
		for name, p := range all {
			for _, c := range p.Status.ContainerStatuses {
				if c.RestartCount > 0 {
					s.t.Fatalf("%s was restarted", name)
				}
			}
			if !well(p) || p.Metadata.DeletionTimestamp != "" {
				return fmt.Errorf("%s is %s", name, p.Status.Phase)
			}
		}
		if len(all) != n {
			return fmt.Errorf("%d pods", len(all))
		}
		return nil
	})
}

// replaced returns the names of the pods that aren't those of before.
func replaced(before, after map[string]pod) (names []string) {
	for name, p := range before {
		if after[name].Metadata.UID != p.Metadata.UID {
			names = append(names, name)
		}
	}
	return names
}
