# Shared by run and soak, whose arguments select steps by name.
set -euo pipefail

export CI=true                  # a test whose tool is missing fails instead of skipping
export GORACE=atexit_sleep_ms=0 # or every child process sleeps a second before it exits

grpcurl=github.com/fullstorydev/grpcurl/cmd/grpcurl@v1.9.4
javascript=$PWD/examples/javascript
tools=$(go env GOPATH | cut -d: -f1)/bin
kubernetes_packages="kubernetes-helm=4.2.0 kubernetes-server=1.34.3"
kubernetes=${XDG_CACHE_HOME:-$HOME/.cache}/weensydb/${kubernetes_packages//[ =]/-}
PATH=$kubernetes/bin:$PATH:$tools

selected=("$@")
steps=()
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# step NAME COMMAND... runs a command, and ends the script if it fails.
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
		exit 1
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
	echo "=== passed in $SECONDS s, with TEST_SEED=$TEST_SEED"
}

# reported go test ... runs tests without the result cache and ends with a list of
# the skips and failures.
reported() {
	[ -x "$work/report" ] || go build -o "$work/report" ./test/report
	GOFLAGS="${GOFLAGS-} -count=1 -vet=off -timeout=20m" "$@" -json | "$work/report" .ci/allowed-skips
}

# in_modules COMMAND... runs a command in every Go module.
in_modules() {
	local file
	for file in $(find . -name go.mod -not -path '*/testdata/*' | sort); do
		(cd "${file%/*}" && "$@")
	done
}

# install_tools installs the programs that tests need, given as program:Debian package,
# and the Debian packages of client libraries.
install_tools() {
	local missing=() tool
	for tool in git:git gcc:build-essential ps:procps memcached:memcached memccapable:libmemcached-tools \
		strace:strace mkfs.btrfs:btrfs-progs fusermount3:fuse3 redis-server:redis-server chromium:chromium \
		deb-systemd-helper:init-system-helpers php:php-cli ruby:ruby perl:perl openssl:openssl ip:iproute2 \
		systemd-analyze:systemd curl:curl node:nodejs npm:npm tshark:tshark; do
		command -v "${tool%:*}" >/dev/null || missing+=("${tool#*:}")
	done
	if command -v dpkg-query >/dev/null; then
		for tool in php-memcached ruby-dalli python3-pylibmc python3-pymemcache libsasl2-modules; do
			[ "$(dpkg-query -W -f '${db:Status-Status}' "$tool" 2>/dev/null)" = installed ] || missing+=("$tool")
		done
	fi
	if [ ${#missing[@]} -gt 0 ]; then
		if [ "$(id -u)" != 0 ]; then
			echo "install these Debian packages, or run as root: ${missing[*]}"
			return 1
		fi
		apt-get update -qq
		DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" </dev/null
	fi
	command -v promtool >/dev/null || extract_tool promtool prometheus
	command -v etcd >/dev/null || extract_tool etcd etcd-server
	command -v grpcurl >/dev/null || GOBIN=$tools go install $grpcurl
	install_npm_packages
	in_modules go mod download
}

# install_kubernetes installs helm and kube-apiserver, which Debian lacks, for the tests of the chart.
install_kubernetes() {
	[ ! -d "$kubernetes/bin" ] || return 0
	if ! command -v micromamba >/dev/null; then
		command -v helm >/dev/null && command -v kube-apiserver >/dev/null && return
		echo "install micromamba, or put helm and kube-apiserver on the PATH (conda-forge: $kubernetes_packages)"
		return 1
	fi
	micromamba create -qy -p "$work/kubernetes" --override-channels -c conda-forge $kubernetes_packages
	mkdir -p "$kubernetes/new"
	cp "$work/kubernetes/bin/helm" "$work/kubernetes/bin/kube-apiserver" "$kubernetes/new"
	mv "$kubernetes/new" "$kubernetes/bin"
}

# install_npm_packages installs the locked packages of the JavaScript example, which include buf.
install_npm_packages() {
	local installed=$javascript/node_modules/installed-lock.json
	cmp -s "$javascript/package-lock.json" "$installed" && return
	(cd "$javascript" && npm ci --ignore-scripts --no-audit --no-fund)
	cp "$javascript/package-lock.json" "$installed"
}

# extract_tool PROGRAM PACKAGE copies a program out of a Debian package, since installing the package starts a server.
extract_tool() {
	if [ "$(id -u)" != 0 ]; then
		echo "install $1 (Debian package $2), or run as root"
		return 1
	fi
	apt-get update -qq
	(cd "$work" && apt-get download -qq "$2" && dpkg-deb -x "$2"_*.deb "$2")
	install "$work/$2/usr/bin/$1" /usr/local/bin/
}
