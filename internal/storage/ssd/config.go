package ssd

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"weensydb/internal/base/sys/disk"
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
	minRegions    = 4 // of a file
)

// withDefaults replaces zero values by their defaults.
func (c Config) withDefaults() Config {
	c.MinValue = min(cmp.Or(c.MinValue, 512), maxRegionSize)
	c.Timeout = cmp.Or(c.Timeout, time.Second)
	c.WriteBuffer = cmp.Or(c.WriteBuffer, 4<<20)
	return c
}

// regionSize divides a file into 128 regions, of which one is free at any time. A small file has as
// few as 16, so that each holds two of the largest items, or as few as minRegions, so that it holds one.
func (c Config) regionSize(fileSize, maxItemSize int64) int {
	space := fileSize - headerSize
	preferred := min(space/16, cmp.Or(c.RegionSize, max(space/128, 2<<20, 2*maxItemSize)))
	oneItem := min(space/minRegions, recordHeader+maxItemSize+disk.DirectBlock-1)
	return int(min(max(preferred, oneItem), maxRegionSize)) &^ (disk.DirectBlock - 1)
}

// regionsIn returns the number of regions in a file, or more than maxRegions.
func regionsIn(fileSize int64, regionSize int) int {
	return int(min((fileSize-headerSize)/int64(regionSize), maxRegions+1))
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
	regions := 0
	for _, f := range c.Files {
		size := c.regionSize(f.Size, 0)
		if regions += regionsIn(f.Size, size); regions > maxRegions {
			return fmt.Errorf("the SSD files exceed the limit of %d GiB, which is %d regions", maxRegions*int64(size)>>30, maxRegions)
		}
	}
	return nil
}
