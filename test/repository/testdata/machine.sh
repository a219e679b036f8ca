# Stand-ins for the parts of a Debian machine that the guide uses, and that a test must not
# run on the real one. $machine is the directory that holds this machine's files.

mkdir -p "$machine"/etc/weensydb "$machine"/etc/haproxy "$machine"/etc/prometheus "$machine"/etc/cron.d "$HOME"
mkdir -p "$machine"/var/lib/weensydb "$machine"/var/lib/weensydb-archive
cd || exit

# There is only one user, so groups are ignored.
groupadd() { :; }
chgrp() { :; }
install() { shift 2 && command install "$@"; }

# scp FILE... TARGET, where any argument may be HOST.example.com:PATH.
scp() {
	for path; do
		shift
		case $path in
		*.example.com:/*) path=$machine/../${path%%.*}${path#*:} ;;
		*.example.com:*) path=$machine/../${path%%.*}/root/${path#*:} ;;
		esac
		set -- "$@" "$path"
	done
	cp -p "$@"
}

# systemctl VERB [OPTION...] UNIT. Each machine runs one service, whose process ID is $service.
systemctl() {
	for unit; do :; done
	case "$1 $unit" in
	daemon-reload* | *prometheus) ;;
	start* | enable*) start_service "$2" ;;
	restart*) stop_service TERM && start_service "$2" ;;
	stop*) stop_service TERM ;;
	kill*) stop_service KILL ;;
	*) echo "systemctl $* has no stand-in" ;;
	esac
}

start_service() {
	exec_service >>"$machine/$unit.log" 2>&1 &
	service=$!
	case $1 in
	haproxy) await_checks ;;
	weensydb) await_listener ;; # as systemd does without --no-block
	esac
}

await_listener() {
	until grep -qs ':2BCB 0*:0000 0A' /proc/net/tcp /proc/net/tcp6; do # port 11211, listening
		sleep 0.05
	done
}

exec_service() {
	case $unit in
	weensydb) exec weensydb serve --config "$machine/etc/weensydb/weensydb.toml" ;;
	weensydb-archive)
		settings=$(grep -v '^#' "$machine/etc/weensydb/archive.env")
		exec env -i "PATH=$PATH" $settings sh -c 'exec weensydb archive run "$ARCHIVE_URL"'
		;;
	haproxy)
		printf 'listen stats\n mode http\n bind 127.0.0.1:8404\n stats uri /\n' >"$machine/stats.cfg"
		exec haproxy -f "$machine/etc/haproxy/haproxy.cfg" -f "$machine/stats.cfg"
		;;
	esac
}

# await_checks waits until HAProxy's latest check of each node has passed. Before the first one has,
# a single failure marks the node as down, such as the one during an election.
await_checks() {
	until [ "$(curl -s 'http://127.0.0.1:8404/;csv' | grep -c ',UP,.*,L7OK,')" = 6 ]; do
		sleep 0.05
	done
}

stop_service() {
	[ -n "$service" ] || return 0
	kill -s "$1" "$service"
	wait "$service" 2>/dev/null
	service=
}
