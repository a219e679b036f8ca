# Shared by run and soak, whose arguments select steps by name.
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
grpcurl=github.com/fullstorydev/grpcurl/cmd/grpcurl@v1.9.4
javascript=$PWD/examples/javascript
express=$PWD/test/applications/testdata/express
tools=$(go env GOPATH | cut -d: -f1)/bin
kubernetes_packages="kubernetes-helm=4.2.0 kubernetes-server=1.34.3"
kubernetes_programs="helm kube-apiserver kube-controller-manager"
kubernetes=$cache/${kubernetes_packages//[ =]/-}-${kubernetes_programs// /-}
seaweedfs_package=seaweedfs=4.18
seaweedfs=$cache/${seaweedfs_package/=/-}
PATH=$kubernetes/bin:$seaweedfs/bin:$PATH:$tools

selected=("$@")
steps=()
failed=()
keep_going= # whether the steps after a failed one still run
background= # the process group of in_idle_time
work=$(mktemp -d)
trap 'end_idle_time; rm -rf "$work"' EXIT

# step NAME COMMAND... runs a command, and ends the script if it fails, unless keep_going is set.
step() {
	local name=$1 began=$SECONDS status
	shift
	steps+=("$name")
	[[ ${#selected[@]} = 0 || " ${selected[*]} " = *" $name "* ]] || return 0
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

finish() {
	local name
	for name in ${selected[@]+"${selected[@]}"}; do
		if [[ " ${steps[*]} " != *" $name "* ]]; then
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

# unless_passed IGNORED COMMAND... runs a command, unless it has passed on this machine with the
# same inputs and FORCE is empty. Every file is an input unless its path, which starts with "./",
# matches the extended regular expression IGNORED.
unless_passed() {
	local before after
	before=$(inputs "$@" | digest)
	if [[ -z ${FORCE-} && -s $cache/passed/$before ]]; then
		echo "skipped: the same inputs passed on this machine at $(<"$cache/passed/$before"); FORCE=1 runs every step"
		return
	fi
	rm -f "$cache/passed/$before"
	"${@:2}"
	after=$(inputs "$@" | digest)
	if [ "$after" = "$before" ]; then
		mkdir -p "$cache/passed"
		date -u +%FT%TZ >"$cache/passed/$before"
	fi
}

# inputs IGNORED COMMAND... describes everything on which a command's result depends.
inputs() (
	set -e # a command substitution clears it
	printf '%s\n' "$@"
	# The lock file stands for node_modules.
	find -L . -regextype posix-extended \( -name .git -o -name node_modules -o -regex "$1" \) -prune \
		-o -type f -exec sha256sum {} + -executable -fprint "$work/executable" | sort
	sort "$work/executable"
	go env | grep -vE '^(GOGCCFLAGS|GOMOD)=' # these name a temporary directory and the clone
	env | grep -E '^(CI=|GO|TEST_|WEENSYDB_)' | sort
	uname -a
	id
	nproc
	if command -v dpkg-query; then
		dpkg-query -W
	fi
	IFS=:
	for dir in $PATH; do
		[ ! -d "$dir" ] || find -H "$dir" -maxdepth 1 -xtype f -exec stat -Lc '%n %s %Y' {} + | sort
	done
)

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

# in_idle_time COMMAND... runs a command at the lowest priority, until end_idle_time. It is for
# filling the build cache while tests wait, so its output and status are discarded.
in_idle_time() {
	set -m # gives it a process group
	TMPDIR=$work "$@" </dev/null &>/dev/null &
	background=$!
	set +m
	disown
	renice -n 19 -g "$background" &>/dev/null || true # it may have ended
}

end_idle_time() {
	[ -z "$background" ] || kill -- "-$background" 2>/dev/null || true # likewise
	background=
}

# reported go test ... runs tests without the result cache and ends with a list of
# the skips and failures.
reported() {
	build_report
	GOFLAGS="$GOFLAGS -count=1 -vet=off -timeout=20m" "$@" -json | "$work/report" .ci/allowed-skips
}

# with_integration COMMAND... adds the suites that start many processes or a browser.
with_integration() { GOFLAGS="$GOFLAGS -tags=integration" "$@"; }

build_report() { [ -x "$work/report" ] || go build -o "$work/report" ./test/report; }

check_locks() {
	local tests='LockOrder|Linear|Replay|Transaction|Close|Lost|AllLoop|ChecksLocks|Checked|WatchEnds|WatchResumes|Recount'
	reported go test -tags lockcheck -short -run "$tests" ./internal/storage/store ./test/embedded ./internal/server ./internal/engine
	reported go test -tags lockcheck -run 'LyingDisk$' ./internal/engine -crashes 25
	reported go test -tags lockcheck,integration -short ./internal/base/lockcheck ./internal/storage/wal ./test/crash
}

# in_modules COMMAND... runs a command in every Go module.
in_modules() {
	local file
	for file in $(find . -name go.mod -not -path '*/testdata/*' | sort); do
		(cd "${file%/*}" && "$@")
	done
}

# install_tools installs the programs that tests need, given as program:Debian package,
# and the Debian packages of client libraries and web frameworks.
install_tools() {
	local missing=() tool
	for tool in git:git gcc:build-essential ps:procps memcached:memcached memccapable:libmemcached-tools \
		strace:strace mkfs.btrfs:btrfs-progs fusermount3:fuse3 redis-server:redis-server chromium-headless-shell:chromium-headless-shell \
		deb-systemd-helper:init-system-helpers php:php-cli ruby:ruby perl:perl openssl:openssl ip:iproute2 \
		systemd-analyze:systemd mkfs.ext4:e2fsprogs curl:curl tshark:tshark haproxy:haproxy jq:jq; do
		command -v "${tool%:*}" >/dev/null || missing+=("${tool#*:}")
	done
	if command -v dpkg-query >/dev/null; then
		for tool in php-memcached ruby-dalli python3-pylibmc python3-pymemcache python3-django libsasl2-modules \
			gunicorn puma ruby-railties ruby-actionpack php-intl php-mbstring php-sqlite3 php-xml; do
			[ "$(dpkg-query -W -f '${db:Status-Status}' "$tool" 2>/dev/null)" = installed ] || missing+=("$tool")
		done
	fi
	[ ${#missing[@]} = 0 ] || install_packages "${missing[@]}"
	command -v promtool >/dev/null || extract_tool promtool prometheus
	command -v prometheus >/dev/null || extract_tool prometheus prometheus
	command -v etcd >/dev/null || extract_tool etcd etcd-server
	[ -d /usr/local/share/mediawiki ] || extract_mediawiki
	command -v grpcurl >/dev/null || GOBIN=$tools go install $grpcurl
	require_node
	install_npm_packages "$javascript"
	install_npm_packages "$express"
	in_modules go mod download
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

# These install programs that Debian lacks: for the tests of the chart, and an S3 server for those of the archive.
install_kubernetes() { install_from_conda "$kubernetes" "$kubernetes_packages" "$kubernetes_programs"; }
install_seaweedfs() { install_from_conda "$seaweedfs" "$seaweedfs_package" weed; }

# install_from_conda DIR PACKAGES PROGRAMS puts programs from conda-forge into DIR/bin.
install_from_conda() {
	[ ! -d "$1/bin" ] || return 0
	if ! command -v micromamba >/dev/null; then
		hash $3 2>/dev/null && return
		echo "install micromamba, or put these on the PATH: $3 (conda-forge: $2)"
		return 1
	fi
	provide "$1" download_from_conda "$2" "$3"
}

download_from_conda() {
	local environment=$work/conda-${2%% *}
	micromamba create -qy -p "$environment" --override-channels -c conda-forge $1
	mkdir "$3/bin"
	(cd "$environment/bin" && cp $2 "$3/bin")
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

# Installing MediaWiki's package would start a web server.
extract_mediawiki() {
	unpack mediawiki mediawiki-classes
	find "$work/mediawiki" -type l -lname '/*' -delete # they lead to the system's own wiki
	cp -RP "$work/mediawiki/usr/share/mediawiki" /usr/local/share/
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
