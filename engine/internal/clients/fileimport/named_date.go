package fileimport

import (
	"slices"
	"strings"
	"time"
	"unicode"
)

// namedDate is a timestamp with a month's name, as it is written. Its day may not exist.
type namedDate struct {
	year, day  int
	month      time.Month
	clock      time.Duration // since midnight
	zone       string        // the text that should be a time zone; see readZone
	shortYear  bool          // the year has two digits
	reversible bool          // it could also start with the year, as 25-Sep-21 could
	incomplete bool          // it has a month, but lacks the day or the year
}

// wall returns the date and the clock as a time in UTC, and whether the month has that day.
func (d *namedDate) wall() (t time.Time, exists bool) {
	midnight := time.Date(d.year, d.month, d.day, 0, 0, 0, 0, time.UTC)
	return midnight.Add(d.clock), midnight.Day() == d.day
}

// scanNamedDate splits s into its parts, and reports whether it has a day, a month's name and a
// year. There are too many ways to combine their spellings for a list of layouts.
func scanNamedDate(s string) (namedDate, bool) {
	plain := plainPunctuation(s)
	sc := dateScanner{rest: plain}
	ok := sc.scanTimestamp()
	return sc.date, ok && (plain == s || !isTimeSlot(s, plain, sc.date.zone))
}

// isTimeSlot reports whether the apparent zone is the end of a range, as in 09:00–10:00.
func isTimeSlot(s, plain, zone string) bool {
	name, offset, _ := strings.Cut(zone, "-")
	name = strings.ToUpper(name)
	afterUTC := strings.Contains(name, "UTC") || strings.Contains(name, "GMT")
	if digits := countDigits(offset); afterUTC || digits == 0 || digits > 2 {
		return false
	}

	// Find the character that the sign was written with.
	dashes := slices.DeleteFunc([]rune(s), func(r rune) bool { return plainRune(r) != '-' })
	sign := dashes[strings.Count(plain[:strings.LastIndex(plain, zone)], "-")]
	return sign != '−' && !unicode.Is(unicode.Hyphen, sign)
}

// plainPunctuation replaces typographic spaces, dashes and apostrophes, and drops invisible marks.
func plainPunctuation(s string) string {
	if !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r > unicode.MaxASCII }) {
		return s
	}
	return strings.TrimSpace(strings.Map(plainRune, s))
}

func plainRune(r rune) rune {
	switch {
	case unicode.IsSpace(r) || r == '·':
		return ' '
	case unicode.Is(unicode.Pd, r) || r == '−':
		return '-'
	case r == '’' || r == '‘':
		return '\''
	case unicode.Is(unicode.Cf, r):
		return -1
	}
	return r
}

// dateScanner consumes a timestamp from the left.
type dateScanner struct {
	rest     string
	date     namedDate
	hasClock bool
}

func (sc *dateScanner) scanTimestamp() bool {
	sc.skipWeekday()
	if sc.scanClock() {
		sc.scanLeadingZone()
		sc.skip(" ,-")
		sc.skipWord("on")
		sc.skipWeekday()
	}

	if !sc.scanDate() {
		return false
	}
	sc.skipWeekday()
	if sc.rest == "" {
		return true
	}

	if !sc.hasClock && sc.scanTrailingClock() && sc.rest == "" {
		return true
	}
	if sc.date.zone != "" {
		return false
	}
	sc.date.zone = strings.TrimLeft(sc.rest, " ,")
	return sc.hasClock || hasWord(sc.date.zone) // after a date alone, -05:00 could be a clock
}

// dateSeparators may stand between the day, the month and the year.
const dateSeparators = " ,-/._'"

// scanDate reads a date in one of the orders 25 Sep 21, Sep 25 21 and 2021 Sep 25.
func (sc *dateScanner) scanDate() bool {
	d := &sc.date
	sc.skipWord("the")
	first, firstDigits := sc.scanNumber()
	isOrdinal := firstDigits > 0 && sc.skipOrdinal()
	before := sc.skip(dateSeparators)
	sc.skipWord("of")

	d.month = time.Month(sc.scanName(monthNames) + 1)
	if d.month == 0 {
		return false
	}
	after := sc.skip(dateSeparators)

	switch firstDigits {
	case 0:
		if before != "" || !sc.scanDay() {
			return false
		}
		beforeYear := sc.skip(dateSeparators)
		isRange := beforeYear != after && strings.ContainsAny(beforeYear, "-/") // as in Sep 25-26
		return sc.scanYear(beforeYear) && (!isRange || !d.shortYear)
	case 1, 2:
		d.day = first
		if !sc.scanYear(after) {
			return false
		}
		isUniform := before == after && (before == "-" || before == "/" || before == ".")
		d.reversible = d.shortYear && firstDigits == 2 && isUniform && !isOrdinal
		return true
	case 4:
		d.year = first
		return !isOrdinal && sc.scanDay() && !strings.HasPrefix(sc.rest, ":")
	}
	return false
}

func (sc *dateScanner) scanDay() bool {
	sc.skipWord("the")
	day, digits := sc.scanNumber()
	sc.skipOrdinal()

	sc.date.day = day
	sc.date.incomplete = digits == 0 || digits == 4
	return digits == 1 || digits == 2
}

// scanYear reads the year that follows a day and a month, and the given separator.
func (sc *dateScanner) scanYear(separator string) bool {
	d := &sc.date
	if !sc.hasClock && strings.Contains(separator, " ") && sc.scanTrailingClock() {
		// As in Sat Sep 25 14:30:00 UTC 2021.
		lastField := strings.LastIndexByte(sc.rest, ' ') + 1
		d.zone = strings.Trim(sc.rest[:lastField], " ,")
		sc.rest = sc.rest[lastField:]

		year, digits := sc.scanNumber()
		d.year = year
		d.incomplete = digits != 4
		return digits == 4
	}

	year, digits := sc.scanNumber()
	d.year = year
	if digits != 2 {
		d.incomplete = digits == 0
		return digits == 4
	}

	d.shortYear = true
	d.year += 2000
	if d.year > lastShortYear {
		d.year -= 100
	}

	// SAS writes 25SEP21:14:30, but the number in 25-Sep-21:14:30 may be an hour.
	hasSeconds := len(sc.rest) > len(":14:30") && sc.rest[len(":14:30")] == ':'
	return !strings.HasPrefix(sc.rest, ":") || separator == "" || hasSeconds
}

// lastShortYear is the latest year that two digits stand for, as in package time.
const lastShortYear = 2068

// scanLeadingZone reads the zone between a clock and a date, if there is one.
func (sc *dateScanner) scanLeadingZone() {
	next := *sc
	next.skip(" ")
	end := strings.IndexAny(next.rest, " ,")
	if end < 2 || isDigit(next.rest[0]) {
		return
	}

	field := next.rest[:end]
	if next.skipWord("on") || next.skipWord("the") {
		return
	}
	if next.scanName(monthNames) >= 0 || next.scanName(weekdayNames) >= 0 {
		return
	}
	sc.date.zone = field
	sc.rest = next.rest[end:]
}

// scanTrailingClock reads a clock and what joins it to a date, or consumes nothing.
func (sc *dateScanner) scanTrailingClock() bool {
	start := sc.rest
	sc.skip(" ,@")
	if rest, hasDash := strings.CutPrefix(sc.rest, "- "); hasDash {
		sc.rest = rest
	} else if !sc.skipWord("at") && !sc.skipWord("t") {
		sc.skip(":_")
	}

	if !sc.scanClock() {
		sc.rest = start
		return false
	}
	return true
}

// scanClock reads a clock such as 14:30, 02.30.15.250 PM or 2pm, or consumes nothing.
func (sc *dateScanner) scanClock() bool {
	next := dateScanner{rest: sc.rest}
	hour, digits := next.scanNumber()
	if digits != 1 && digits != 2 {
		return false
	}
	pastHour, hasMinutes := next.scanMinutes()

	switch half := next.scanMeridiem(); {
	case half == 0 && (!hasMinutes || hour > 23), half != 0 && hour > 12:
		return false
	case half == 'a':
		hour %= 12
	case half == 'p':
		hour = hour%12 + 12
	}

	sc.rest = next.rest
	sc.hasClock = true
	sc.date.clock = time.Duration(hour)*time.Hour + pastHour
	return true
}

// scanMinutes reads the minutes after an hour, and any seconds and their fraction.
func (sc *dateScanner) scanMinutes() (pastHour time.Duration, ok bool) {
	if sc.rest == "" || (sc.rest[0] != ':' && sc.rest[0] != '.') {
		return 0, false
	}
	separator := sc.rest[0]

	for _, unit := range [...]time.Duration{time.Minute, time.Second} {
		s := sc.rest
		if len(s) < 3 || s[0] != separator || !isDigit(s[1]) || s[1] > '5' || !isDigit(s[2]) {
			return pastHour, unit == time.Second
		}
		pastHour += time.Duration((s[1]-'0')*10+s[2]-'0') * unit
		sc.rest = s[3:]
	}
	return pastHour + sc.scanFraction(), true
}

func (sc *dateScanner) scanFraction() (fraction time.Duration) {
	if sc.rest == "" {
		return 0
	}
	digits := sc.rest[1 : 1+countDigits(sc.rest[1:])]
	isMilliseconds := sc.rest[0] == ':' && len(digits) == 3 // as SQL Server writes them
	if digits == "" || (sc.rest[0] != '.' && sc.rest[0] != ',' && !isMilliseconds) {
		return 0
	}

	fraction, _ = time.ParseDuration("." + digits + "s")
	sc.rest = sc.rest[1+len(digits):]
	return fraction
}

// scanMeridiem reads AM or p.m., and returns 'a', 'p' or, if there is neither, 0.
func (sc *dateScanner) scanMeridiem() byte {
	next := dateScanner{rest: sc.rest}
	next.skip(" ")
	if strings.IndexAny(next.rest, "aApP") != 0 {
		return 0
	}

	half := toLower(next.rest[0])
	next.rest = next.rest[1:]
	next.skip(". ")
	if !strings.EqualFold(next.peekWord(), "m") {
		return 0
	}
	sc.rest = strings.TrimPrefix(next.rest[1:], ".")
	return half
}

var (
	monthNames = strings.Fields("january february march april may june july august " +
		"september october november december")
	weekdayNames = strings.Fields("monday tuesday wednesday weds thursday friday saturday sunday")
)

// scanName reads one of the names, or at least three of its letters, and returns its index or -1.
func (sc *dateScanner) scanName(names []string) int {
	word := sc.peekWord()
	i := slices.IndexFunc(names, func(name string) bool {
		return 3 <= len(word) && len(word) <= len(name) && strings.EqualFold(word, name[:len(word)])
	})
	if i >= 0 {
		sc.rest = sc.rest[len(word):]
	}
	return i
}

// skipWeekday does not compare the weekday with the date, and neither does package time.
func (sc *dateScanner) skipWeekday() {
	next := dateScanner{rest: sc.rest}
	next.skip(" ,(")
	if next.scanName(weekdayNames) >= 0 {
		next.skip(" ,.-)")
		sc.rest = next.rest
	}
}

func (sc *dateScanner) skipOrdinal() bool {
	isSuffix := func(s string) bool { return strings.EqualFold(sc.rest[:2], s) }
	if len(sc.rest) < 2 || !slices.ContainsFunc([]string{"st", "nd", "rd", "th"}, isSuffix) {
		return false
	}
	sc.rest = sc.rest[2:]
	return true
}

// skipWord skips a whole word in any letter case, and the spaces after it.
func (sc *dateScanner) skipWord(word string) bool {
	if sc.rest == "" || toLower(sc.rest[0]) != word[0] || !strings.EqualFold(sc.peekWord(), word) {
		return false
	}
	sc.rest = sc.rest[len(word):]
	sc.skip(" ")
	return true
}

// skip consumes any of the bytes in set, and returns them.
func (sc *dateScanner) skip(set string) string {
	before := sc.rest
	sc.rest = strings.TrimLeft(before, set)
	return before[:len(before)-len(sc.rest)]
}

func (sc *dateScanner) peekWord() string {
	after := strings.TrimLeftFunc(sc.rest, func(r rune) bool { return r <= unicode.MaxASCII && isLetter(byte(r)) })
	return strings.TrimSuffix(sc.rest, after)
}

// scanNumber returns the value of the next digits, which may overflow, and their count.
func (sc *dateScanner) scanNumber() (value, digits int) {
	digits = countDigits(sc.rest)
	for i := range digits {
		value = value*10 + int(sc.rest[i]-'0')
	}
	sc.rest = sc.rest[digits:]
	return value, digits
}
