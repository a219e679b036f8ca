package subnet_test

import (
	"fmt"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"weensydb/internal/lab/course"
	"weensydb/internal/lab/subnet"
	"weensydb/internal/testutil"
)

// drawn returns the lines that the steps of the lesson draw.
func drawn() (text string) {
	for _, step := range course.FindLesson("subnets").Steps {
		text += strings.Join(step.Draw, "\n") + "\n"
	}
	return text
}

var classCard = regexp.MustCompile(`(?m)^(\w): leading bits? (\d+); first byte (\S+); prefix length (/\d+)(?:; private: (\S+))?$`)

// matches reports whether a byte matches "x", "N" or "LOW–HIGH".
func matches(pattern string, b byte) bool {
	ends := strings.Split(pattern, "–")
	low, _ := strconv.Atoi(ends[0])
	high, _ := strconv.Atoi(ends[len(ends)-1])
	return pattern == "x" || low <= int(b) && int(b) <= high
}

// checkClasses compares the cards of the classes with the description of an address in every /16.
func checkClasses(text string) error {
	cards := classCard.FindAllStringSubmatch(text, -1)
	if len(cards) != 6 {
		return fmt.Errorf("%d cards, want three classes in two steps", len(cards))
	}
	for i := range 1 << 16 {
		a := [4]byte{byte(i >> 8), byte(i), 1, 1}
		secondByteMatters := a[0] == 172 || a[0] == 192
		if a[1] != 0 && !secondByteMatters && !testutil.Full() {
			continue
		}
		output := subnet.Describe(netip.PrefixFrom(netip.AddrFrom4(a), 32))
		for _, card := range cards {
			name, leading, first, length, private := card[1], card[2], card[3], card[4], strings.Split(card[5], ".")
			inClass := strings.Contains(output, name+", whose default mask is "+length+"\n")
			isPrivate := inClass && strings.Contains(output, "private")
			if inClass != strings.HasPrefix(fmt.Sprintf("%08b", a[0]), leading) || inClass != matches(first, a[0]) ||
				len(private) > 1 && isPrivate != (matches(private[0], a[0]) && matches(private[1], a[1])) {
				return fmt.Errorf("%q contradicts\n%s", card[0], output)
			}
		}
	}
	return nil
}

func TestLessonClasses(t *testing.T) {
	testutil.Must(t, checkClasses(drawn()))
	for right, wrong := range map[string]string{"bit 0": "bit 1", "0–127": "0–128", "/8": "/9", "16–31": "16–32"} {
		if checkClasses(strings.Replace(drawn(), right, wrong, 1)) == nil {
			t.Errorf("%s passes instead of %s", wrong, right)
		}
	}
}

func TestLessonSubnets(t *testing.T) {
	host, err := subnet.Parse(strings.TrimPrefix(course.FindLesson("subnets").Command, "weensydb lab subnet "))
	testutil.Must(t, err)
	whole, err := subnet.Parse(host.Addr().String())
	testutil.Must(t, err)
	wants := []string{fmt.Sprint("whole: ", whole.Masked()), fmt.Sprint(host.Masked(), " (this host)")}
	for i := range byte(4) {
		a := host.Addr().As4()
		a[3] = i << (32 - host.Bits())
		wants = append(wants, fmt.Sprintf("%02b: %v/%d", i, netip.AddrFrom4(a), host.Bits()))
	}
	for _, want := range wants {
		if !strings.Contains(drawn(), want) {
			t.Errorf("the lesson does not draw %q", want)
		}
	}
}
