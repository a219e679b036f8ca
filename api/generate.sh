#!/usr/bin/env bash
# Lints the protobuf definitions and regenerates their Go stubs. It needs buf (https://buf.build).
set -euo pipefail
cd "$(dirname "$0")/.."

reflection=internal/node/reflection
for config in $(find api examples $reflection -name buf.yaml -not -path '*/node_modules/*' | sort); do
	module=${config%/*}
	buf format --write "$module"
	buf lint "$module"
	find "$module" \( -name '*.pb.go' -o -name '*.connect.go' \) -delete
	buf generate --template api/buf.gen.yaml "$module"
done

# Encoded sets of descriptors can be concatenated.
for module in api $reflection/health; do
	buf build "$module" --as-file-descriptor-set --exclude-source-info --output -
done >$reflection/descriptors.binpb
