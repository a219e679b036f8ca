#!/usr/bin/env bash
# Usage: generate.sh COMMIT
# Writes COMMIT.zip: every stored format, as written by the code of that commit.
# For 0.3.0 and later it needs root, and also writes a routed query for internal/cluster/route.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
source=$(mktemp -d)
trap 'rm -rf "$source"' EXIT
git -C "$here/../../.." archive "$1" | tar -xC "$source"
cd "$source"

# Lower the snapshot thresholds, so that small logs contain snapshots too.
sed -E -i.orig 's/(longLog += ).*/\11024/' commit/transaction/journal.go
peers=peer/node
if [ -d internal/protocols ]; then peers=internal/protocols/node; fi
sed -E -i.orig 's/(journalCut += ).*/\1400/' $peers/journal.go

mkdir generate
cp "$here/generate.go" generate
if [ -d dsm ]; then cp "$here/generate2.go" generate; fi
if [ -d internal/cluster/shard ]; then cp "$here/generate3.go" generate; fi
if [ -f internal/cluster/eviction.go ]; then cp "$here/generate4.go" generate; fi
if [ -d internal/archive ]; then cp "$here/generate5.go" generate; fi
if [ -d internal/cli/setup ]; then cp "$here/generate6.go" generate; fi
if [ -f lock/attempt.go ] || [ -d internal/storage/lock ]; then cp "$here/generate7.go" generate; fi
if [ -d internal/base/stamp ]; then
	cp "$here/generate8.go" "$here/generate_start.go" generate
	cp "$here/generate_start.go" cmd/weensydb
fi
if [ -d internal/cluster/admin ]; then # 0.7.0 has moved these types
	sed -i.orig 's#internal/cluster"#internal/cluster/admin"#; s/cluster\.Admin/admin.Client/; s/cluster\.NodeStatus/admin.NodeStatus/' generate/generate3.go
fi
go build -o bin/ ./cmd/weensydb ./generate
mkdir out
cd out
XDG_STATE_HOME=$source/state PATH=$source/bin:$PATH generate "$here/workload.txt" >"$source/out.zip"
mv "$source/out.zip" "$here/$1.zip"

route=internal/cluster/route
if [ -d "$source/$route" ]; then
	cp "$here/generate_query.go.txt" "$source/$route/generate_test.go"
	if [ -d "$source/internal/base/stamp" ]; then # 0.8.0 sends fields of the cursor
		sed -i.orig 's/, "Cursor"//' "$source/$route/generate_test.go"
	fi
	QUERY_FILE=$here/../../../$route/testdata/$1.gob go test -C "$source/$route" -run '^TestGenerateQuery$'
fi
