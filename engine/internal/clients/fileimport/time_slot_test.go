package fileimport

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func onOneDay(day, clocks string) (texts []string) {
	for clock := range strings.FieldsSeq(clocks) {
		texts = append(texts, day+" "+clock)
	}
	return texts
}

func TestTimeSlotsNeedALayout(t *testing.T) {
	for day, layout := range map[string]string{
		"2024-01-25": "2006-1-2 15:04-15:04", "25.01.2024": "2.1.2006 15:04-15:04",
		"25 Jan 2024": "2 Jan 2006 15:04-15:04",
	} {
		for _, slots := range []string{
			"09:00-10:00 10:00-11:00", "09:00-10:00 09:00-11:00", "14:00-15:00", "09:00-09:45",
			"22:00-06:00 23:00-07:00", "23:00-00:00 00:00-01:00", "09:00–10:00",
			"09:00-10 10:00-11",
		} {
			texts := onOneDay(day, slots)
			_, _, err := readTimes(t, Options{}, texts...)
			assert.ErrorContains(t, err, `"`+layout+`"`, texts)

			got, _, err := readTimes(t, Options{TimeFormat: layout}, texts[0])
			assert.NoError(t, err, texts)
			assert.Equal(t, "2024-01-25 "+slots[:len("09:00")], got)
		}
	}
}

func TestOffsetsAreNotSlots(t *testing.T) {
	for clocks, first := range map[string]string{
		"09:00-10:00 11:30-10:00":             "19:00",
		"03:00-05:00 04:00-05:00":             "08:00",
		"00:00-05:00 00:00-04:00":             "05:00",
		"03:00-05:00 04:00-08:00 15:00-05:00": "08:00",
		"03:00:00-05:00 04:00:00-08:00":       "08:00",
		"03:00+05:00 07:00+08:00":             "22:00",
	} {
		got, _, err := readTimes(t, Options{}, onOneDay("2024-01-25", clocks)...)
		assert.NoError(t, err, clocks)
		assert.Contains(t, got, " "+first+",", clocks)
	}
}
