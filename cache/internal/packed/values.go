package packed

import "encoding/binary"

// This file converts the values that occur in Discord's JSON (ids, hashes and times) to their binary forms, and back.

// decimal parses a number that has no sign and no leading zero.
func decimal(s []byte) (n uint64, ok bool) {
	leadingZero := len(s) > 1 && s[0] == '0'
	if len(s) == 0 || len(s) > 19 || leadingZero {
		return 0, false
	}
	for _, c := range s {
		if c < '0' || c > '9' {
			return 0, false
		}
		n = n*10 + uint64(c-'0')
	}
	return n, true
}

const hashBytes = 16

// digits parses 32 lower-case hexadecimal digits.
func digits(s []byte) (h [hashBytes]byte, ok bool) {
	if len(s) != 2*len(h) {
		return h, false
	}
	for i, c := range s {
		switch {
		case c >= '0' && c <= '9':
			c -= '0'
		case c >= 'a' && c <= 'f':
			c -= 'a' - 10
		default:
			return h, false
		}
		h[i/2] = h[i/2]<<4 | c
	}
	return h, true
}

// appendDigits is the inverse of digits.
func appendDigits(to []byte, h string) []byte {
	const hex = "0123456789abcdef"
	for i := range len(h) {
		to = append(to, hex[h[i]>>4], hex[h[i]&15])
	}
	return to
}

// timeLayout is how Discord writes times. Each 0 is any digit.
const timeLayout = "0000-00-00T00:00:00.000000+00:00"

// firstYear and years bound the times whose digits, read as one decimal number, fit 64 bits.
const firstYear, years = 1900, 1800

// timeOf reads a time's digits as one number. It doesn't check that the date exists.
func timeOf(s []byte) (n uint64, ok bool) {
	const zone = len(timeLayout) - len("+00:00")
	if len(s) != len(timeLayout) || string(s[zone:]) != timeLayout[zone:] {
		return 0, false
	}
	for i := range zone {
		switch c := s[i]; {
		case timeLayout[i] != '0':
			if c != timeLayout[i] {
				return 0, false
			}
		case c < '0' || c > '9':
			return 0, false
		default:
			n = n*10 + uint64(c-'0')
		}
		if i == 3 {
			if n < firstYear || n >= firstYear+years {
				return 0, false
			}
			n -= firstYear
		}
	}
	return n, true
}

// appendTime is the inverse of timeOf. The first eight bytes of at hold the number.
func appendTime(to []byte, at string) []byte {
	n := binary.LittleEndian.Uint64([]byte(at[:8]))
	const second = 1e6 // in microseconds
	micros := n % second
	n /= second
	from := len(to)
	to = append(to, timeLayout...)
	pair := func(at int, n uint64) { // writes two digits at an offset of the layout
		to[from+at] = byte('0' + n/10)
		to[from+at+1] = byte('0' + n%10)
	}
	pair(20, micros/10000)
	pair(22, micros/100%100)
	pair(24, micros%100)
	for _, at := range [...]int{17, 14, 11, 8, 5} {
		pair(at, n%100)
		n /= 100
	}
	n += firstYear
	pair(0, n/100)
	pair(2, n%100)
	return to
}
