package fileimport

func countDigits(s string) (n int) {
	for n < len(s) && isDigit(s[n]) {
		n++
	}
	return n
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func isLetter(c byte) bool { return 'a' <= toLower(c) && toLower(c) <= 'z' }

// toLower returns an ASCII letter in lower case, and turns no other byte into a letter.
func toLower(c byte) byte { return c | 0x20 }
