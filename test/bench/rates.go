//go:build linux

package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// trafficOf reads a list of rates, in which "2000p" is the blend with presences.
func trafficOf(list string) ([]traffic, error) {
	var all []traffic
	for field := range strings.SplitSeq(list, ",") {
		digits, presences := strings.CutSuffix(field, "p")
		rate, err := strconv.Atoi(digits)
		if err != nil || rate < 0 {
			return nil, fmt.Errorf("-rates: %q is no rate; write 200, or 200p for the blend with presences", field)
		}
		all = append(all, traffic{rate, presences})
	}
	return all, nil
}

// rates prints in full what each kind of traffic costs each side.
func rates(ctx context.Context, sides []side, all []traffic, d time.Duration) error {
	for _, s := range sides {
		if err := s.rates(ctx, all, d); err != nil {
			return fmt.Errorf("%v: %w", s, err)
		}
	}
	return nil
}

func (s side) rates(ctx context.Context, all []traffic, d time.Duration) error {
	c, err := s.warmed(ctx, ordinaryWorld())
	if err != nil {
		return err
	}
	defer c.close()
	for _, t := range all {
		used, err := c.costOf(ctx, t, d)
		if err != nil {
			return err
		}
		fmt.Printf("%-18v %-22v %v\n", s, t, used)
		if profiles == "" || c.library {
			continue
		}
		if err := c.profile(ctx, s.String(), t, d); err != nil {
			return err
		}
	}
	return nil
}
