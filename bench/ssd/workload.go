//go:build linux

package main

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sort"
)

const (
	largeValue = 20_000 // bytes
	overwrites = 0.05   // share of requests
)

type workload struct {
	name       string
	keys, size int     // number of values, and bytes in each
	file       int     // MiB
	skew       float64 // Zipf exponent; 0 is uniform
	batch      int     // keys per request
	paced      bool    // the values are written at a third of the volume's bandwidth
}

// workloads returns the selected workloads. A large file holds all the data, a small one 60% of it.
func (o *options) workloads() (all []workload) {
	if o.restart {
		for _, size := range []int{100, largeValue} {
			all = append(all, workload{name: fmt.Sprint("restart/", size), keys: o.memory << 20 / size, size: size})
		}
	} else if o.bandwidth > 0 {
		for _, size := range []int{largeValue, 1_000_000} {
			for writer, paced := range map[string]bool{"paced": true, "burst": false} {
				all = append(all, workload{name: fmt.Sprint("volume/", size, "/", writer), keys: 8 * o.memory * 1e6 / size, size: size, file: 16 * o.memory, paced: paced})
			}
		}
	} else {
		files := map[string]int{"large": 16 * o.memory, "small": 6 * o.memory}
		skews := map[string]float64{"zipf": 0.99, "uniform": 0}
		batches := map[string]int{"get": 1, "multi": 16}
		for file, mib := range files {
			for distribution, skew := range skews {
				for request, batch := range batches {
					all = append(all, workload{file + "/" + distribution + "/" + request, 10 * o.memory << 20 / largeValue, largeValue, mib, skew, batch, false})
				}
			}
		}
	}
	sort.Slice(all, func(i, j int) bool { return all[i].name < all[j].name })
	return slices.DeleteFunc(all, func(w workload) bool { return !o.only.MatchString(w.name) })
}

// distribution returns a function that draws keys. Popular keys are not neighbors in the file.
func (w workload) distribution() func(*rand.Rand) int {
	byRank := rand.New(rand.NewPCG(1, 1)).Perm(w.keys)
	sums, sum := make([]float64, w.keys), 0.0
	for i := range sums {
		sum += math.Pow(float64(i+1), -w.skew)
		sums[i] = sum
	}
	return func(r *rand.Rand) int { return byRank[sort.SearchFloat64s(sums, r.Float64()*sum)] }
}
