#!/usr/bin/env bash
# Usage: [PORT=N] bench/profile.sh
# Writes deploy/release.pgo, the CPU profile that release builds are optimized with: a cache, a durable node,
# a cluster, the RPC API and the proxy under load, and restores and moves. It takes a few minutes on Linux, needs HAProxy,
# and listens on 127.0.0.1:PORT, the next port and free ones.
set -euo pipefail
cd "$(dirname "$0")/.."

port=${PORT:-21211}
work=$(mktemp -d)
server=
trap '[ -z "$server" ] || kill "$server"; rm -rf "$work"' EXIT

# -trimpath keeps this machine's directories out of the profile.
printf '{"Replace": {"cmd/weensydb/selfprofile.go": "bench/testdata/selfprofile.go"}}' >"$work/overlay.json"
mkdir "$work/commands"
go build -trimpath -overlay "$work/overlay.json" -ldflags "-X 'main.profileDir=$work/commands'" -o "$work/weensydb" ./cmd/weensydb
text=127.0.0.1:$port http=127.0.0.1:$((port + 1))

# Usage: record 'SERVE FLAGS' 'BENCH FLAGS'...
record() {
	"$work/weensydb" serve $1 --threads 1 --memory 1G --weensy '' --memcache "$text" --http "$http" --pprof &
	server=$!
	curl -fsS --retry 10 --retry-all-errors --retry-delay 1 -o /dev/null "http://$http/readyz" 2>/dev/null
	for load in "${@:2}"; do
		"$work/weensydb" bench --server "$text" --warm 0s --time 1ms $load >/dev/null # the fill is not recorded
		curl -fsS -o "$work/node${load// /}.prof" "http://$http/debug/pprof/profile?seconds=4" &
		"$work/weensydb" bench --server "$text" --warm 0s --time 4s --no-fill $load
		wait $!
	done
	kill "$server"
	wait "$server"
	server=
}
record --cache '' '--connections 1' '--pipeline 16' '--pipeline 16 --meta' '--pipeline 16 --reads 0' '--page 100 --reads 1'
WEENSYDB_DIR=$work/data record --durability=always '--workload counters' '--workload jobs' \
	'--workload sessions --value-size 1000 --keys 20000' '--workload sessions --value-size 20000 --keys 2000'

measure() { go run -C bench ./cluster -weensydb "$work/weensydb" -servers weensydb -dir "$work" -rounds 1 -time 4s -only sets,gets "$@"; }
measure -profile "$work/cluster"
measure -profile "$work/rpc" -rpc
rm "$work"/*/*-callers.prof
measure -profile "$work/bulk" -bulk -only restore,shard,follower,archive
go run -C bench ./proxy -weensydb "$work/weensydb" -rounds 6 -duration 300ms -memory 256M

(cd "$work" && go tool pprof -proto -symbolize=none weensydb ./*.prof ./*/*.prof >merged)
cp "$work/merged" deploy/release.pgo
