package fileimport

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func parseTime(s string, in *time.Location) (t time.Time, notes string, err error) {
	opt := Options{Location: in, started: time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)}
	opt.Note = func(note string) { notes += note }
	p := timeParser{opt: &opt}
	t, err = p.parse(s, 1)
	return t, notes, err
}

func newYork(t *testing.T) *time.Location {
	t.Helper()
	l, err := time.LoadLocation("America/New_York")
	require.NoError(t, err)
	return l
}

func TestEveryNamedDateWithEveryClock(t *testing.T) {
	dates := []string{
		"25-Sep-21", "25-Sep-2021", "Sep-25-2021", "Sep-25-21", "September 25 2021", "Sep 25, 21",
		"Sept. 25, 2021", "25 Sept 2021", "25th September 2021", "September 25th, 2021",
		"the 25th of September, 2021", "25/Sep/2021", "Sep/25/2021", "25.Sep.2021", "25.Sep.21",
		"25. Sep. 2021", "25Sep2021", "25Sep21", "2021-Sep-25", "2021Sep25", "2021 September 25",
		"25 Sep '21", "25 Sep ’21", "25–Sep–2021", "25-September-21", "Sep 25,2021", "25_Sep_2021",
		"Sat 25/Sep 21", "Sat, Sep 25, 21", "Saturday, 25 September 2021", "Sat. Sep. 25, 2021",
		"Saturday, 25-Sep-21", "25 September 2021 (Saturday)", "\u200eSep \u200e25, \u200e2021",
	}
	clocks := map[string]string{ // in New York, and in UTC
		"": "04:00:00", " 14:30": "18:30:00", ", 9:05:07": "13:05:07", "T14:30:15Z": "14:30:15",
		" 2:30 PM": "18:30:00", "  2:30PM": "18:30:00", " at 2:30 p.m.": "18:30:00",
		" 2pm": "18:00:00", " 12:05 AM": "04:05:00", " 12:05 PM": "16:05:00", " - 14.30": "18:30:00",
		" 02.30.15.250000000 PM": "18:30:15.25", " 2:30:15:250PM": "18:30:15.25",
		" 14:30:15,25": "18:30:15.25", " 14:30 UTC": "14:30:00", " 2:30 PM EDT": "18:30:00",
		" 2:30 PM ET": "18:30:00", " 14:30+02:00": "12:30:00", " 14:30 -0330": "18:00:00",
		" 2:30 PM GMT+2": "12:30:00", " 14:30 +0000 (UTC)": "14:30:00", " UTC": "00:00:00",
		" 14:30 UTC +01:00": "13:30:00", " 02.30.00 PM EUROPE/LONDON": "13:30:00",
	}
	spellings := []func(string) string{
		strings.Clone, strings.ToUpper, strings.NewReplacer(" ", "\u00a0").Replace,
		strings.NewReplacer(" ", "\u202f").Replace,
		func(s string) string { return strings.Replace(strings.ToLower(s), "europe/london", "+01", 1) },
	}

	in := newYork(t)
	for _, date := range dates {
		for clock, want := range clocks {
			for _, spell := range spellings {
				text := spell(date + clock)
				got, notes, err := parseTime(text, in)
				require.NoError(t, err, text)
				require.Equal(t, "2021-09-25T"+want+"Z", got.UTC().Format(time.RFC3339Nano), text)
				require.Equal(t, strings.Contains(date, "2021"), notes == "", text)
			}
		}
	}
}

func TestOtherPlacesForTheClock(t *testing.T) {
	for _, text := range []string{
		"25SEP2021:14:30:00", "25SEP21:14:30:00", "25SEP21:14:30", "25/Sep/21:14:30:00",
		"25/Sep/2021:16:30:00 +0200", "Sat Sep 25 14:30:00 2021", "Sat 25 Sep 14:30:00 UTC 2021",
		"Sat Sep 25 04:30:00 PM +0200 2021", "14:30, 25 September 2021 (UTC)", "14:30 25-Sep-21",
		"2:30 PM · Sep 25, 2021", "4:30 pm GMT+2, Sat September 25, 2021", "2:30pm on 25 Sep 2021",
		"25-SEP-21 10.30.00 AM US/EASTERN", "25-SEP-21 10.30.00 AM AMERICA/NEW_YORK",
		"Saturday, 25-Sep-21 14:30:00 GMT",
	} {
		got, _, err := readTimes(t, Options{}, text)
		require.NoError(t, err, text)
		assert.Equal(t, "2021-09-25 14:30", got, text)
	}
}

func TestRefusedNamedDates(t *testing.T) {
	for want, texts := range map[string][]string{
		"lacks a day or a year": {
			"Sep-25", "25-Sep", "September 25th", "Sep 2021", "Sep-2021", "2021-Sep", "September",
			"Sep 25 14:30", "25 Sep 10:11:12", "Sep 25 10 AM", "Sat Sep 25 14:30:00 UTC",
			"25 Sep 10.11", "Sep 2021 10:30", "Sep 25 14:30:00 -0500", "Sep 25 at 10pm",
		},
		"September 2021 has no day 31": {"31-Sep-21", "Sep 31, 2021", "2021-Sep-31", "31SEP21:10:00"},
		"February 2023 has no day 29":  {"29-Feb-23", "February 29th 2023"},
		"February 1900 has no day 29":  {"29-Feb-1900"},
		"has no day 0":                 {"00-Sep-21"},
		"outside the years":            {"25-Sep-0021", "Sep 25 1430"},
		"the abbreviation EST":         {"25-Sep-21 2:30 pm est"},
		"not a valid time": {
			"Sep 25-26", "25-26 Sep 2021", "Sep 25-26, 2021", "25-Sep-2", "25-Sep-202", "Sep 25 10:75",
			"25-Sep-10:11:12", "2021 Sep 10:11", "2021 Sep 10:11:12", "2021 Sep 10 PM", "25 Sep 10:11:75",
			"25-Sep-21 24:00", "25-Sep-21 13:00 PM", "25-Sep-21 10:60", "25-Sep-21 10:11:60",
			"25-Sep-21 10", "25-Sep-21 10:115", "25-Sep-21 10:30 +0175", "25-Sep-21 2:30-3:30",
			"25-Sep-21 -05:00", "25-Sep-21 or so", "25 Septembre 2021", "25 Ju 2021", "Mayday 5 2021",
			"10:30 25-Sep-21 11:30", "25 Sep 25:11:12", "25-Sep-10:11:12 +01:00",
		},
	} {
		for _, text := range texts {
			_, _, err := parseTime(text, nil)
			assert.ErrorContains(t, err, want, text)
		}
	}
}

func TestDashAfterAClock(t *testing.T) {
	for _, form := range []string{"25 Sep 2021 %s", "25–Sep–2021 – %s", "Sat Sep 25 %s 2021"} {
		for _, slot := range []string{
			"09:00–10:00", "09:00 –10:00", "09:00 – 10:00", "09:00—10:00", "9:00–10", "9am–10:00",
			"09:00:00–10:00", "09:00–10:00 UTC", "09:00 CET–10:00", "09:00\u200e–10:00",
		} {
			for _, text := range []string{fmt.Sprintf(form, slot), slot + ", 25 Sep 2021"} {
				_, _, err := parseTime(text, nil)
				assert.ErrorContains(t, err, "not a valid time", text)
			}
		}

		for _, clock := range []string{
			"09:00-10:00", "09:00−10:00", "09:00\u201110:00", "09:00:00 –1000",
			"09:00 UTC–10:00", "09:00 gmt–10", "09:00 UTC –10:00", "09:00 (GMT–10:00)",
			"15:00 America/Port–au–Prince",
		} {
			text := fmt.Sprintf(form, clock)
			got, _, err := parseTime(text, nil)
			require.NoError(t, err, text)
			assert.Equal(t, "2021-09-25T19:00:00Z", got.UTC().Format(time.RFC3339), text)
		}
	}
}

func TestTwoDigitYearsAgreeWithNumericDates(t *testing.T) {
	for year := range 100 {
		want, err := time.Parse("2/1/06", fmt.Sprintf("5/9/%02d", year))
		require.NoError(t, err)
		got, _, err := parseTime(fmt.Sprintf("5-Sep-%02d", year), nil)
		require.NoError(t, err)
		assert.Equal(t, want, got)
	}

	_, notes, err := readTimes(t, Options{}, "25-Sep-21", "3-Oct-99")
	require.NoError(t, err)
	assert.Equal(t, `two-digit years are read as 1969 to 2068: `+
		`"25-Sep-21" in line 1 is 25 September 2021`+"\n", notes)
}

func TestOrderOfDayAndYear(t *testing.T) {
	for texts, want := range map[string]string{
		"25-Sep-21":                     "2021-09-25",
		"25-Sep-21|26-Sep-21":           "2021-09-25",
		"25-Sep-21|14-Mar-19|25-Dec-20": "2021-09-25",
		"31-Dec-19|31-Dec-20":           "2019-12-31",
		"01-JAN-19|01-JAN-20":           "2019-01-01",
		"21-Sep-25|21-Sep-26|21-Sep-99": "2025-09-21",
		"21-Sep-25|21-Sep-26|2-Oct-24":  "2025-09-21",
	} {
		got, _, err := readTimes(t, Options{}, strings.Split(texts, "|")...)
		require.NoError(t, err, texts)
		assert.Equal(t, want, got[:len(want)], texts)
	}

	yearFirstLayout := regexp.MustCompile(`"([^"]*)" \(year first\)`)
	for texts, want := range map[string]string{
		"21-Sep-25|21-Sep-26":             "2021-09-25 00:00, 2021-09-26 00:00",
		"21/OCT/25 10:00|21/OCT/26 11:00": "2021-10-25 10:00, 2021-10-26 11:00",
		"99-Sep-25":                       "1999-09-25 00:00",
	} {
		_, _, err := readTimes(t, Options{}, strings.Split(texts, "|")...)
		require.ErrorContains(t, err, "(year first)", texts)

		layout := yearFirstLayout.FindStringSubmatch(err.Error())[1]
		got, _, err := readTimes(t, Options{TimeFormat: layout}, strings.Split(texts, "|")...)
		require.NoError(t, err, texts)
		assert.Equal(t, want, got)
	}
}

func TestNamedDatesAgreeWithTheLayouts(t *testing.T) {
	in := newYork(t)
	rng := rand.New(rand.NewPCG(1, 0))
	for _, layout := range layouts {
		if !strings.Contains(layout, "Jan") {
			continue
		}
		text := time.Unix(rng.Int64N(2e9), 0).In(in).Format(layout)

		p := timeParser{opt: &Options{Location: in}}
		want, err := p.parseText(text, []string{layout}, new(string))
		require.NoError(t, err, text)
		got, _, err := parseTime(text, in)
		require.NoError(t, err, text)
		require.Equal(t, want.UTC(), got.UTC(), text)
	}
}

func TestNamedDatesOutsideTheTimeFieldAreText(t *testing.T) {
	records, notes, err := readFile(t, "title,25-Sep-21\nThe Mill,31-Sep-21\n", Options{HeaderLine: 1})
	require.NoError(t, err)
	assert.Equal(t, `{"title":"The Mill","25-Sep-21":"31-Sep-21"}`, values(records))
	assert.Empty(t, notes)
}

// FuzzNamedDate checks that a text that fits one of the layouts gets that layout's time.
func FuzzNamedDate(f *testing.F) {
	f.Add("Sat, 25 Sep 2021 2:30:15.25 PM +0100")
	f.Add("Sat Sep 25 14:30:00 GMT+2 2021")
	f.Fuzz(func(t *testing.T, text string) {
		p := timeParser{opt: &Options{}}
		got, err := p.parseNamedDate(text, 1)
		if want, layoutErr := p.parseText(text, layouts, new(string)); layoutErr == nil {
			require.NoError(t, err)
			require.Equal(t, want.UTC(), got.UTC())
		}
	})
}
