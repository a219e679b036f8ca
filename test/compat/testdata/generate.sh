#!/usr/bin/env bash
# Usage: generate.sh COMMIT [cluster | receipts | agree]
# Writes COMMIT.zip: every stored format, as written by the code of that commit.
# With "cluster", it holds the directory of a cluster member instead, with
# "receipts" directories with the results of calls that have request IDs, and with
# "agree" the keys and directories of four peers that run PBFT.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
source=$(mktemp -d)
trap 'rm -rf "$source"' EXIT
git -C "$here/../../.." archive "$1" | tar -xC "$source"
cd "$source"

# Lower the snapshot thresholds, so that small logs contain snapshots too.
sed -E -i.orig 's/(longLog += ).*/\11024/' commit/transaction/journal.go
sed -E -i.orig 's/(journalCut += ).*/\1400/' peer/node/journal.go

mkdir generate
cp "$here/generate.go" generate
go build -o bin/ ./cmd/weensydb ./generate
mkdir out
cd out
PATH=$source/bin:$PATH generate "$here/workload.txt" "${@:2}" >"$source/out.zip"
mv "$source/out.zip" "$here/$1.zip"
