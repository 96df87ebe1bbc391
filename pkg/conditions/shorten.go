package conditions

import "strings"

// Shorten limits an error message to limit bytes by removing its middle. A wrapped error names the object first and the
// cause last, so both ends are kept, and the larger share goes to the cause.
func Shorten(message string, limit int) string {
	const gap = " ... "
	if len(message) <= limit {
		return message
	}
	room := max(limit-len(gap), 0)
	head := room / 3
	return strings.ToValidUTF8(message[:head]+gap+message[len(message)-(room-head):], "")
}
