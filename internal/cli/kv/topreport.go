package kv

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"weensydb/internal/backend/activity"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/listing"
)

func printLoadTables(out io.Writer, load activity.Load) error {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	printUsers(w, load.Users)
	if len(load.HotKeys) > 0 || !load.HidesKeys {
		printHotKeys(w, load.HotKeys)
	}
	printNodes(w, load.Nodes)
	w.Flush()
	_, err := io.WriteString(out, text.String())
	return err
}

func printUsers(w io.Writer, users []activity.UserLoad) {
	if len(users) == 0 {
		return
	}
	fmt.Fprintln(w, "USER\tREQUESTS/S\tIN/S\tOUT/S\tCONNECTIONS")
	for _, u := range users {
		in, out := sizeText(int64(u.BytesRead)), sizeText(int64(u.BytesWritten))
		fmt.Fprintf(w, "%s\t%.0f\t%s\t%s\t%d\n", textio.Name(u.Name), u.Requests, in, out, u.Connections)
	}
	fmt.Fprintln(w)
}

func printHotKeys(w io.Writer, keys []activity.HotKey) {
	if len(keys) == 0 {
		fmt.Fprint(w, "No hot key was found.\n\n")
		return
	}
	fmt.Fprintln(w, "HOT KEY\tREQUESTS/S")
	for _, k := range keys {
		fmt.Fprintf(w, "%s\t%.0f\n", textio.Name(string(k.Key)), k.Rate)
	}
	fmt.Fprintln(w)
}

func printNodes(w io.Writer, nodes []activity.NodeLoad) {
	fmt.Fprintln(w, "SHARD\tID\tADDRESS\tROLE\tREQUESTS/S\tCPU\tFSYNC\tROUND TRIPS")
	for _, n := range nodes {
		id, role := "-", cmp.Or(n.Role, "-")
		if n.ID != 0 {
			id = fmt.Sprint(n.ID)
		}
		if n.Slow != "" {
			role += " (slow " + n.Slow + ")"
		}
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t", n.Shard, id, textio.Name(n.Address), textio.Line(role))
		if n.Figures == nil {
			fmt.Fprintln(w, "?\t?\t?\t?")
			continue
		}
		fsync, roundTrips := millisText(n.FsyncMillis), roundTripsText(n.RoundTripMillis)
		fmt.Fprintf(w, "%.0f\t%.0f%%\t%s\t%s\n", n.Requests, n.CPUPercent, fsync, roundTrips)
	}
}

func millisText(average *float64) string {
	if average == nil {
		return "-"
	}
	return fmt.Sprintf("%.1fms", *average)
}

func roundTripsText(byPeer map[uint64]*float64) string {
	var parts []string
	for _, id := range slices.Sorted(maps.Keys(byPeer)) {
		parts = append(parts, fmt.Sprint(millisText(byPeer[id]), " to ", id))
	}
	return cmp.Or(strings.Join(parts, ", "), "-")
}

func printLoadJSON(out io.Writer, load activity.Load) error {
	type keyLoad struct {
		listing.Key
		Requests float64 `json:"requests_per_second"`
	}
	report := struct {
		Users   []activity.UserLoad `json:"users"`
		HotKeys []keyLoad           `json:"hot_keys"`
		Nodes   []activity.NodeLoad `json:"nodes"`
	}{[]activity.UserLoad{}, []keyLoad{}, load.Nodes} // an empty list is not null
	report.Users = append(report.Users, load.Users...)
	for _, k := range load.HotKeys {
		report.HotKeys = append(report.HotKeys, keyLoad{listing.KeyOf(string(k.Key)), k.Rate})
	}
	return textio.NewJSONEncoder(out).Encode(report)
}
