#!/usr/bin/env bash
# Lints the protobuf definitions and regenerates their Go stubs. It needs buf (https://buf.build).
set -euo pipefail
cd "$(dirname "$0")/.."

for config in $(find api examples -name buf.yaml -not -path '*/node_modules/*' | sort); do
	module=${config%/*}
	buf format --write "$module"
	buf lint "$module"
	find "$module" \( -name '*.pb.go' -o -name '*.connect.go' \) -delete
	buf generate --template api/buf.gen.yaml "$module"
done
