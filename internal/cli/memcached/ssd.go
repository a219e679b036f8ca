package memcached

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"weensydb/internal/base/quantity"
	"weensydb/internal/cli/serve"
)

// addSSDFile applies ext_path. memcached can reserve a file for a class of values, which it calls a bucket.
func (s *settings) addSSDFile(value string) error {
	if i := strings.LastIndexByte(value, ':'); i > 0 && slices.Contains(strings.Fields("default compact lowttl chunked coldcompact old"), value[i+1:]) {
		s.notices = append(s.notices, "the bucket "+value[i+1:]+" of -o ext_path has no effect: all files are used alike")
		value = value[:i]
	}
	f, err := serve.ParseSSDFile(value)
	if err == nil {
		s.config.SSD.Files = append(s.config.SSD.Files, f)
	}
	return err
}

// sizes is for a number of units. Without ext_path, earlier releases accepted any value.
func sizes(unit int64, field func(*settings) *int64) treatment {
	return honored(func(s *settings, value string) error {
		n, err := strconv.ParseUint(value, 10, 31)
		if *field(s) = int64(max(n, 1)) * unit; err != nil {
			*field(s) = -1
		}
		return nil
	})
}

func (s *settings) setSSDTimeout(value string) (err error) {
	if s.config.SSD.Timeout, err = quantity.Duration(value); err != nil || s.config.SSD.Timeout <= 0 {
		s.config.SSD.Timeout = 0
		return errors.New("must be a positive duration, such as 500ms")
	}
	return nil
}

// checkSSD checks the ext_ options against each other.
func (s *settings) checkSSD() {
	c := &s.config.SSD
	names := [...]string{"ext_item_size", "ext_wbuf_size", "ext_page_size", "ext_timeout"}
	for i, value := range [...]*int64{&c.MinValue, &c.WriteBuffer, &c.RegionSize, (*int64)(&c.Timeout)} {
		if *value != 0 && len(c.Files) == 0 {
			s.notices = append(s.notices, "-o "+names[i]+" has no effect without ext_path")
		} else if *value < 0 {
			s.wrong("-o "+names[i], errors.New("must be a positive integer"))
		}
		*value = max(*value, 0)
	}
}
