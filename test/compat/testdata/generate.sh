#!/usr/bin/env bash
# Usage: generate.sh COMMIT
# Writes COMMIT.zip: every stored format, as written by the code of that commit.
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
if [ -d dsm ]; then cp "$here/generate2.go" generate; fi
go build -o bin/ ./cmd/weensydb ./generate
mkdir out
cd out
PATH=$source/bin:$PATH generate "$here/workload.txt" >"$source/out.zip"
mv "$source/out.zip" "$here/$1.zip"
