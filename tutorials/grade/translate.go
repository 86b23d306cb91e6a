package grade

import (
	"fmt"
	"slices"
)

// Translation checks that a group neither skips nor repeats a record after its committed offset is translated to a copy
// of the log. It tries every subset of six offsets, with every committed offset around them.
func Translation(translate func(source []int64, committed int64) int64) (err error) {
	var last lastCall
	defer last.catch(&err)

	for subset := range 1 << 6 {
		var source []int64
		for i := range int64(6) {
			if subset>>i&1 == 1 {
				source = append(source, 10+i)
			}
		}
		for committed := int64(8); committed < 19; committed++ {
			last.trace("translate(%v, %d)", source, committed)
			got, end := translate(slices.Clone(source), committed), int64(len(source))
			call := fmt.Sprintf("translate(%v, %d) = %d", source, committed, got)
			switch {
			case got < 0 || got > end:
				return fmt.Errorf("%s, which is out of range in the copy", call)
			case got > 0 && source[got-1] >= committed:
				return fmt.Errorf("%s: the group skips the record that had offset %d", call, source[got-1])
			case got < end && source[got] < committed:
				return fmt.Errorf("%s: the group repeats the record that had offset %d", call, source[got])
			}
		}
	}
	return nil
}
