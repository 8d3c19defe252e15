package access

import (
	"slices"
	"testing"
)

func TestCovers(t *testing.T) {
	for has, want := range map[AdminRight][]AdminRight{
		0:               nil,
		AdminRead:       {AdminRead},
		AdminOperate:    {AdminRead, AdminOperate},
		AdminAll:        {AdminRead, AdminOperate, AdminAll},
		AdminDeploy:     {AdminRead, AdminDeploy},
		AdminDeploy + 1: nil,
	} {
		for right := AdminRead; right <= AdminDeploy; right++ {
			if has.Covers(right) != slices.Contains(want, right) {
				t.Errorf("%s covers %s: %t", has, right, has.Covers(right))
			}
		}
	}
}
