// Package plural formats a count with the matching form of a noun.
package plural

import "fmt"

// Of returns text such as "1 item" or "2 items".
func Of(n int64, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprint(n, " ", many)
}
