#!/usr/bin/env bash
# Usage: test/simulated/replay.sh SEARCH SEED [SCHEDULE]
# Runs one seed with a repeatable order of goroutines. With SCHEDULE, a number, it prints that run's
# full trace, which is almost always the same. Without, it tries the schedules 1 to 200 until one fails.
#
# The program is built with patched copies of a few files of Go's runtime and library, in which the
# schedule decides every random choice and nothing is preempted. The first build takes two minutes.
set -euo pipefail
cd "$(dirname "$0")"
[ $# = 2 ] || [ $# = 3 ] || { sed -n 's/^# Usage/usage/p' "$(basename "$0")" && exit 2; }
search=$1 seed=$2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
source=$(go env GOROOT)/src
overlay=

# patch FILE OLD NEW replaces a text that the file must contain.
patch() {
	local copy=$work/${1//\//-} text
	if [ ! -f "$copy" ]; then
		cat "$source/$1" >"$copy"
		overlay+="${overlay:+,}\"$source/$1\": \"$copy\""
	fi
	text=$(<"$copy")
	if [[ $text != *"$2"* ]]; then
		echo "this version of Go needs another patch: $1 lacks: $2" >&2
		exit 2
	fi
	printf '%s\n' "${text/"$2"/"$3"}" >"$copy"
}

# The hash keys of maps, and the addresses of the heap.
patch runtime/rand.go 'globalRand.state.Init(*seed)' 'globalRand.state.Init([32]byte{})'
# In a bubble, one stream gives the seeds of maps, math/rand, the choices of select and the order of timers.
patch runtime/rand.go 'func rand() uint64 {' 'func rand() uint64 { if getg().bubble != nil { return scheduleRand() }'
patch runtime/select.go 'cheaprandn(uint32(norder + 1))' 'randn(uint32(norder + 1))'
patch runtime/time.go 't.rand = cheaprand()' 't.rand = rand32()'
patch runtime/rand.go '// rand32 is' 'var scheduleState uint64

func init() {
	for _, digit := range gogetenv("SCHEDULE") {
		scheduleState = 10*scheduleState + uint64(digit) - 48
	}
}

//go:nosplit
func scheduleRand() uint64 { // SplitMix64
	scheduleState += 0x9e3779b97f4a7c15
	z := (scheduleState ^ scheduleState>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// rand32 is'
# Keys and signatures, whose lengths vary.
patch crypto/internal/sysrand/rand.go 'func Read(b []byte) {' 'var state uint64

func Read(b []byte) {
	for i := range b {
		state = state*6364136223846793005 + 1442695040888963407
		b[i] = byte(state >> 56)
	}
}

func unusedRead(b []byte) {'
# Preemption, and the rules of fairness that depend on real time or on the work before the bubble.
patch runtime/proc.go 'const haveSysmon = GOARCH != "wasm"' 'const haveSysmon = false'
patch runtime/proc.go 'if pp.schedtick%61 == 0 ' 'if pp.schedtick == 0 '
patch runtime/sema.go $'func internal_sync_nanotime() int64 {\n\treturn nanotime()' 'func internal_sync_nanotime() int64 { return 1'

echo "{\"Replace\": {$overlay}}" >"$work/overlay.json"
go test -c -vet=off -tags integration -overlay "$work/overlay.json" -o "$work/simulated.test"
export TEST_FULL=1 # without it, some searches skip

run() { SCHEDULE=$1 GOMAXPROCS=1 GOGC=off "$work/simulated.test" -test.run "^$search\$" -seed "$seed" -seeds 1 "${@:2}"; }

# A name that matches no test or subtest would otherwise pass.
check_name() {
	if grep -q 'no tests to run' "$work/output"; then
		echo "there is no search $search"
		exit 2
	fi
}

if [ $# = 3 ]; then
	run "$3" -trace 2>&1 | tee "$work/output"
	check_name
	exit
fi
for schedule in $(seq 200); do
	if ! run "$schedule" >"$work/output" 2>&1; then
		cat "$work/output"
		echo "to repeat this: $0 $search $seed $schedule"
		exit 1
	fi
	check_name
done
echo "seed $seed passes with 200 schedules"
