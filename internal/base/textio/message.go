package textio

import "fmt"

// Plural returns text such as "1 item" or "2 items".
func Plural(n int64, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprint(n, " ", many)
}
