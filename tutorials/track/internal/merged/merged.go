// Package merged finds where a lesson of an earlier release went.
package merged

import "logbook/tutorials/internal/course"

// Into returns the name of the lesson that absorbed another, or "" if none did. lesson is a number, or any name that
// the lesson has had.
func Into(lesson string) string {
	for name, into := range course.Merged {
		if lesson == name || lesson == name[:2] || course.Renamed[lesson] == name {
			return into
		}
	}
	return ""
}
