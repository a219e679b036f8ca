package ssd

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"weensydb/internal/disk"
)

// A File is a path and the most space to use there, in bytes.
type File struct {
	Path string
	Size int64
}

// Config is documented as weensydb.SSDConfig.
type Config struct {
	Files       []File
	MinValue    int64
	Timeout     time.Duration
	WriteBuffer int64
	RegionSize  int64
}

const (
	minFileSize   = 1 << 20
	minRegionSize = 1 << 20 // of Config.RegionSize
	maxRegionSize = 1 << offsetBits
	maxRegions    = 1 << regionBits
)

// withDefaults replaces zero values by their defaults.
func (c Config) withDefaults() Config {
	c.MinValue = min(cmp.Or(c.MinValue, 512), maxRegionSize)
	c.Timeout = cmp.Or(c.Timeout, time.Second)
	c.WriteBuffer = cmp.Or(c.WriteBuffer, 4<<20)
	return c
}

// regionSize divides the smallest file into 128 regions, of which one is free at any time.
// A small file has as few as 16, so that they hold larger values.
func (c Config) regionSize() int64 {
	size := int64(maxRegionSize)
	for _, f := range c.Files {
		space := f.Size - headerSize
		size = min(size, space/16, cmp.Or(c.RegionSize, max(space/128, 2<<20)))
	}
	return size &^ (disk.DirectBlock - 1)
}

// Validate reports all errors in c.
func (c Config) Validate() error {
	var errs []error
	for _, f := range c.Files {
		if f.Path == "" || f.Size < minFileSize {
			errs = append(errs, fmt.Errorf("SSD file %q of %d bytes: it needs a path and at least 1 MiB", f.Path, f.Size))
		}
	}
	if c.MinValue < 0 || c.Timeout < 0 || c.WriteBuffer < 0 {
		errs = append(errs, errors.New("the minimum value size, timeout and write buffer of the SSD must not be negative"))
	}
	if c.RegionSize != 0 && c.RegionSize < minRegionSize {
		errs = append(errs, errors.New("the region size of the SSD must be at least 1 MiB"))
	}
	if len(errs) > 0 {
		return errors.Join(errs...)
	}
	limit := maxRegions * c.regionSize()
	left := limit
	for _, f := range c.Files {
		if left -= f.Size; left < 0 {
			return fmt.Errorf("the SSD files exceed the limit of %d GiB, which is %d regions", limit>>30, maxRegions)
		}
	}
	return nil
}
