package grade

import (
	"fmt"

	"logbook/engine/commitlog/logtest"
)

// Retention grades lesson 04's retention policy with logtest.TestRetention, first in bytes and then in gibibytes.
func Retention(expired func(sizes []int64, keep int64) int) (err error) {
	var last lastCall
	defer last.catch(&err)

	check := func(unit int64) error {
		return logtest.TestRetention(func(sizes []int64, keep int64) int {
			for i := range sizes {
				sizes[i] *= unit
			}
			last.trace("expired(%v, %d)", sizes, keep*unit)
			return expired(sizes, keep*unit)
		})
	}
	if err := check(1); err != nil {
		return err
	}
	if err := check(1 << 30); err != nil {
		return fmt.Errorf("with all sizes in GiB: %w", err)
	}
	return nil
}
