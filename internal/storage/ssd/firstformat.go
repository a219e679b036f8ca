package ssd

import "weensydb/internal/base/binread"

// In the first format, of release 0.3.0, all files have one region size and one pair of streams:
//
//	run, length of the layout in bytes
//	layout           region size, the size of each file
//	for each region  generation, sequence, filled, stored; numbered across the files in turn
//	for each stream  the number of its region plus 1, or 0

func decodeFirstFormat(layout, in *binread.Reader) (files []*savedFile) {
	regionSize := decodeRegionSize(layout)
	for len(layout.Rest) > 0 && !layout.Bad {
		files = append(files, &savedFile{size: int64(layout.Uvarint()), regionSize: regionSize})
	}
	number := uint64(0)
	for i, found := 0, true; found && !in.Bad; i++ {
		found = false
		for _, f := range files {
			if i < regionsIn(f.size, regionSize) {
				f.decodeRegion(in, number)
				number++
				found = true
			}
		}
	}
	streams := [...]uint64{in.Uvarint(), in.Uvarint()}
	for _, f := range files {
		f.streams = streams
	}
	return files
}
