package fileimport

import (
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	_ "time/tzdata"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/record"
)

func TestTimestamps(t *testing.T) {
	east := time.FixedZone("", 3600)
	read := func(text, format string) ([]record.Record, error) {
		return readAll(`{"x":{"at":"`+text+`"}}`, Options{Time: "x.at", TimeFormat: format, Location: east})
	}
	for text, format := range map[string]string{
		"2024-03-01T09:00:00.123Z": "", "2024-03-01 11:00:00.123+02": "", "2024/03/01 10:00:00.123": "", "2024-03-01 09:00:00.123 UTC": "",
		"1709283600.123": "", "1709283600123": "", "1709283600123000": "", "1709283600123000000": "ns", "01.03.2024 10:00:00,123": "02.01.2006 15:04:05",
	} {
		records, err := read(text, format)
		require.NoError(t, err)
		assert.EqualValues(t, 1709283600123, records[0].Timestamp.UnixMilli(), text)
	}
	for text, format := range map[string]string{
		"": "", "01/02/2024": "", "20240301": "", "202403011000": "", "45352.4": "", "2024-02-30": "", "9999-12-31": "", "1e30": "s", "NaN": "s",
	} {
		_, err := read(text, format)
		assert.ErrorContains(t, err, `line 1: parsing field "x.at"`, text)
	}
}

// readTimes returns the times in UTC that the texts give in a JSON Lines file, after checking that a CSV file agrees.
func readTimes(t *testing.T, opt Options, texts ...string) (times, notes string, err error) {
	t.Helper()
	opt.Time = "at"
	records, notes, err := readFile(t, `{"at":"`+strings.Join(texts, `"}`+"\n"+`{"at":"`)+`"}`, opt)
	rows, _, csvErr := readFile(t, "id|at\nx|"+strings.Join(texts, "\nx|"), opt)
	require.Equal(t, err == nil, csvErr == nil, "%v, %v", err, csvErr)
	var all []string
	for i, r := range records {
		require.True(t, r.Timestamp.Equal(rows[i].Timestamp))
		all = append(all, r.Timestamp.UTC().Format("2006-01-02 15:04"))
	}
	return strings.Join(all, ", "), notes, err
}

func TestATimeAgreesWithTheZoneThatItNames(t *testing.T) {
	const withName = "2006-01-02 15:04 MST"
	for _, c := range []struct{ text, format, zone, want string }{
		{"2024-01-15 12:00 EST", "", "America/New_York", "2024-01-15 17:00"},
		{"2024-07-15 12:00 EST", withName, "America/New_York", "2024-07-15 17:00"},
		{"2024-11-03 01:30 EDT", "", "America/New_York", "2024-11-03 05:30"},
		{"2024-11-03 01:30 EST", "", "America/New_York", "2024-11-03 06:30"},
		{"2024-07-15 12:00 ET", "", "America/New_York", "2024-07-15 16:00"},
		{"Mon Jan 15 12:00:00 CET 2024", "", "Europe/Berlin", "2024-01-15 11:00"},
		{"Mon Jan 15 12:00:00 UTC 2024", "Mon Jan 2 15:04:05 UTC 2006", "Europe/Berlin", "2024-01-15 12:00"},
		{"Mon, 15 Jan 2024 12:00:00 GMT", "", "Europe/Berlin", "2024-01-15 12:00"},
		{"Mon Jan 15 2024 12:00:00 GMT+0100 (Central European Standard Time)", "", "", "2024-01-15 11:00"},
		{"2024-01-15 12:00 GMT+2", withName, "", "2024-01-15 10:00"},
		{"2024-01-15 12:00 UTC-03:30", withName + "-07:00", "", "2024-01-15 15:30"},
		{"2024-01-15 12:00 +03", withName, "", "2024-01-15 09:00"},
		{"2024-01-15 12:00:00 +0300 +03", "", "", "2024-01-15 09:00"},
		{"2024-01-15 12:00:00 -0500 EST", "", "Europe/Berlin", "2024-01-15 17:00"},
		{"2024-01-15T12:00+01:00[Europe/Paris]", "", "", "2024-01-15 11:00"},
		{"2024-01-15 12:00 Asia/Tokyo", "", "", "2024-01-15 03:00"},
		{"2024-01-15T12:00:00Z", "2006-01-02T15:04:05Z", "Europe/Berlin", "2024-01-15 12:00"},
		{"2024-03-15T12:00:00+01:00", "2006-01-02T15:04:05+01:00", "", "2024-03-15 11:00"},
		{"15-OCT-2024 12:00", "", "", "2024-10-15 12:00"},
		{"1/15/2024 9:03 PM PST", "", "America/Los_Angeles", "2024-01-16 05:03"},

		{"2024-01-15 12:00 EST", "", "", "the abbreviation EST can mean several time zones; set LoadOptions.Location"},
		{"2024-01-15 12:00 CET", withName, "", "the abbreviation CET"},
		{"2024-01-15 12:00 EST", "2006-01-02 15:04 EST", "", "the abbreviation EST"},
		{"2024-01-15 12:00 ChST", withName, "", "the abbreviation ChST"},
		{"2024-01-15 12:00 EST", withName, "Europe/Berlin", "Europe/Berlin does not use the abbreviation EST"},
	} {
		opt := Options{TimeFormat: c.format}
		if c.zone != "" {
			var err error
			opt.Location, err = time.LoadLocation(c.zone)
			require.NoError(t, err)
		}
		got, _, err := readTimes(t, opt, c.text)
		if strings.HasPrefix(c.want, "2024") {
			assert.NoError(t, err, c.text)
			assert.Equal(t, c.want, got, c.text)
		} else {
			assert.ErrorContains(t, err, c.want, c.text)
		}
	}
}

func TestOrderOfDayAndMonth(t *testing.T) {
	for texts, want := range map[string]string{
		"1/5/2024 9:03|12/15/2024 19:03": "2024-01-05 09:03, 2024-12-15 19:03",
		"05.01.2024|15.12.2024":          "2024-01-05 00:00, 2024-12-15 00:00",
		"11/6/18|3/27/18":                "2018-11-06 00:00, 2018-03-27 00:00",
		"05/11/18|27/03/18":              "2018-11-05 00:00, 2018-03-27 00:00",
		"1/1/2024|2/2/2024":              "2024-01-01 00:00, 2024-02-02 00:00",
		"1/5/2024|2/5/2024":              "is ambiguous, and no other row settles the order",
		"17/06/09 20:10|17/06/10 08:00":  "(year first)",
		"1/13/2024|13/1/2024":            "not a valid time with the month first",
		"13/13/2024":                     "not a valid time in a known format",
	} {
		got, _, err := readTimes(t, Options{}, strings.Split(texts, "|")...)
		if strings.HasPrefix(want, "20") {
			assert.NoError(t, err, texts)
			assert.Equal(t, want, got, texts)
		} else {
			assert.ErrorContains(t, err, want, texts)
		}
	}
}

func TestEverySuggestedLayoutFitsTheValue(t *testing.T) {
	quoted := regexp.MustCompile(`"([^"]*)"`)
	for text, format := range map[string]string{
		"1/5/2024 9:03": "", "01-05-24": "", "1.5.2024, 9:03:00 PM": "", "1/5/2024 09:03:00.250 +0100": "", "1/5/2024 9:03 UTC": "", "20240301": "",
		"202403011000": "", "20240301T100000Z": "", "2024-03": "", "1/15/2024 9:03": "01/02/2006 15:04", "2024-03-01": "02/01/2006",
	} {
		_, _, err := readTimes(t, Options{TimeFormat: format}, text)
		require.Error(t, err, text)
		_, advice, found := strings.Cut(err.Error(), "the Go layout ")
		require.True(t, found, err)
		for _, layout := range quoted.FindAllStringSubmatch(advice, -1) {
			_, _, err := readTimes(t, Options{TimeFormat: layout[1]}, text)
			assert.NoError(t, err, "%s with %s", text, layout[1])
		}
	}
}

func TestFutureTimesGetANote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // the year is 2000
		_, notes, err := readTimes(t, Options{}, "946684000", "2024011512", "2024011513")
		require.NoError(t, err)
		assert.Equal(t, `line 2: "2024011512" is read as 2034-02-20T01:25:12Z, which is in the future; `+
			`if that is wrong, set LoadOptions.TimeFormat to the Go layout "2006010215"`+"\n", notes)
	})
}

func TestHourIsNotTakenForAFutureUnixTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // the year is 2000
		for _, hour := range []string{"2023063022", "1999123100", "2306302200", "2306302200000"} {
			_, _, err := readTimes(t, Options{}, hour)
			assert.ErrorContains(t, err, "ambiguous timestamp", hour)
		}

		_, _, err := readTimes(t, Options{TimeFormat: "s"}, "2023063022")
		assert.NoError(t, err)
		_, _, err = readTimes(t, Options{}, "2000000000")
		assert.NoError(t, err)
	})
}
