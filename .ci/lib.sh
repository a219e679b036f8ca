# Shared by run and soak, whose arguments select steps by name. NAME also selects the steps NAME-*.
set -euo pipefail

export CI=true                  # a test whose tool is missing fails instead of skipping
export GORACE=atexit_sleep_ms=0 # or every child process sleeps a second before it exits

# By default, the race detector unmaps its shadow memory at every large allocation, and faults it in again.
# Keeping it mapped, in huge pages, saves a tenth of the CPU time for a third more memory.
GORACE+=" clear_shadow_mmap_threshold=$((64 << 20)) no_huge_pages_for_shadow=0"

# With -trimpath, clones in different directories share the build cache.
GOFLAGS="$(go env GOFLAGS) -trimpath"
export GOFLAGS

cache=${XDG_CACHE_HOME:-$HOME/.cache}/weensydb # may be deleted between runs
javascript=$PWD/examples/javascript

selected=("$@")
steps=()
failed=()
keep_going= # whether the steps after a failed one still run
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# step NAME COMMAND... runs a command, and ends the script if it fails, unless keep_going is set.
step() {
	local name=$1 began=$SECONDS status
	shift
	steps+=("$name")
	is_selected "$name" || return 0
	echo "=== $name"
	set +e # "command || ..." would disable -e inside the command
	(
		set -e
		"$@"
	)
	status=$?
	set -e
	if [ $status != 0 ]; then
		echo "FAILED: step $name after $((SECONDS - began)) s, with TEST_SEED=$TEST_SEED"
		[ -n "$keep_going" ] || exit 1
		failed+=("$name")
		return
	fi
	echo "--- ok: $name, $((SECONDS - began)) s"
}

is_selected() {
	[[ ${#selected[@]} = 0 || " ${selected[*]} " = *" $1 "* || " ${selected[*]} " = *" ${1%%-*} "* ]]
}

finish() {
	local name
	for name in ${selected[@]+"${selected[@]}"}; do
		if [[ " ${steps[*]} " != *" $name "* && " ${steps[*]%%-*} " != *" $name "* ]]; then
			echo "FAILED: unknown step $name; the steps are: ${steps[*]}"
			exit 2
		fi
	done
	if [ ${#failed[@]} != 0 ]; then
		echo "FAILED: ${failed[*]}, in $SECONDS s, with TEST_SEED=$TEST_SEED"
		exit 1
	fi
	echo "=== passed in $SECONDS s, with TEST_SEED=$TEST_SEED"
}

digest() { sha256sum | cut -c-32; }

# provide DIR COMMAND... creates DIR in the cache unless it exists. The command gets an empty
# directory as its last argument, which becomes DIR only if the command succeeds.
provide() (
	local dir=$1
	[ ! -d "$dir" ] || return 0
	mkdir -p "$cache"
	new=$(mktemp -d "$cache/incomplete.XXXXXX")
	trap 'rm -rf "$new"' EXIT
	"${@:2}" "$new"
	mv -T "$new" "$dir" || [ -d "$dir" ] # another run was faster
)

# reported go test ... runs tests without the result cache and ends with a list of
# the skips and failures.
reported() {
	build_report
	GOFLAGS="$GOFLAGS -count=1 -vet=off -timeout=20m" "$@" -json | "$work/report" .ci/allowed-skips
}

# with_integration COMMAND... adds the suites that start many processes or a browser.
with_integration() { GOFLAGS="$GOFLAGS -tags=integration" "$@"; }

build_report() { [ -x "$work/report" ] || go build -o "$work/report" ./test/report; }

# in_modules COMMAND... runs a command in every Go module.
in_modules() {
	local file
	for file in $(find . -name go.mod -not -path '*/testdata/*' | sort); do
		(cd "${file%/*}" && "$@")
	done
}

# install_tools installs the programs and client libraries that the tests of .ci/run need.
install_tools() {
	require_programs git:git gcc:build-essential curl:curl openssl:openssl php:php-cli ruby:ruby \
		memcached:memcached memccapable:libmemcached-tools chromium-headless-shell:chromium-headless-shell \
		systemd-analyze:systemd tshark:tshark
	require_packages php-memcached ruby-dalli python3-pylibmc python3-pymemcache libsasl2-modules
	command -v promtool >/dev/null || extract_tool promtool prometheus
	require_node
	install_npm_packages "$javascript"
}

# require_programs PROGRAM:PACKAGE... installs the Debian packages of the programs that are missing.
require_programs() {
	local missing=() tool
	for tool; do
		command -v "${tool%:*}" >/dev/null || missing+=("${tool#*:}")
	done
	[ ${#missing[@]} = 0 ] || install_packages "${missing[@]}"
}

# require_packages PACKAGE... installs the Debian packages that are missing. On other systems, the tests name them.
require_packages() {
	local missing=() package
	command -v dpkg-query >/dev/null || return 0
	for package; do
		[ "$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || missing+=("$package")
	done
	[ ${#missing[@]} = 0 ] || install_packages "${missing[@]}"
}

# Debian's Node.js is too old for the examples.
require_node() {
	node -e 'process.exit(parseInt(process.versions.node) < 26 ? 1 : 0)' 2>/dev/null && return
	echo "install Node.js 26 or later, with npm"
	return 1
}

install_packages() {
	if [ "$(id -u)" != 0 ]; then
		echo "install these Debian packages, or run as root: $*"
		return 1
	fi
	apt-get update -qq
	DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@" </dev/null
}

# install_npm_packages DIR installs the locked packages of a directory. Those of the JavaScript example include buf.
# The clone gets a copy, because "npm ci" would empty the target of a link.
install_npm_packages() {
	local packages installed=$1/node_modules/installed-lock.json
	cmp -s "$1/package-lock.json" "$installed" && return
	packages=$cache/npm-$(cat "$1"/package{,-lock}.json | digest)
	provide "$packages" download_npm_packages "$1"
	rm -rf "$1/node_modules"
	cp -RP "$packages/node_modules" "$1"
	cp "$1/package-lock.json" "$installed"
}

download_npm_packages() {
	cp "$1"/package{,-lock}.json "$2"
	(cd "$2" && npm ci --ignore-scripts --no-audit --no-fund)
}

# extract_tool PROGRAM PACKAGE copies a program out of a Debian package, since installing the package starts a server.
extract_tool() {
	unpack "$2"
	install "$work/$2/usr/bin/$1" /usr/local/bin/
}

# unpack PACKAGE... puts the files of Debian packages into a directory in $work, which is named after the first.
unpack() {
	local package
	if [ "$(id -u)" != 0 ]; then
		echo "run as root, to copy files out of these Debian packages: $*"
		return 1
	fi
	apt-get update -qq
	for package; do
		(cd "$work" && apt-get download -qq "$package" && dpkg-deb -x "$package"_*.deb "$1")
	done
}
