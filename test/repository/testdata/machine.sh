# Stand-ins for the parts of a Debian machine that docs/production.md uses, and that a test must not
# run on the real one. $machine is the directory that holds this machine's files.

mkdir -p "$machine"/etc/weensydb "$machine"/etc/haproxy "$machine"/etc/prometheus "$machine"/etc/cron.d "$HOME"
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

systemctl() {
	case $* in
	daemon-reload | 'restart prometheus') ;;
	'restart haproxy') start_haproxy ;;
	'restart --no-block weensydb' | 'start --no-block weensydb' | 'start weensydb')
		weensydb serve --config "$machine/etc/weensydb/weensydb.toml" >>"$machine/server.log" 2>&1 &
		server=$!
		;;
	'kill --signal KILL weensydb') stop_server KILL ;;
	'stop weensydb') stop_server TERM ;;
	*) echo "systemctl $* has no stand-in" ;;
	esac
}

start_haproxy() {
	printf 'listen stats\n mode http\n bind 127.0.0.1:8404\n stats uri /\n' >"$machine/stats.cfg"
	haproxy -f "$machine/etc/haproxy/haproxy.cfg" -f "$machine/stats.cfg" >>"$machine/haproxy.log" 2>&1 &
	await_checks
}

# await_checks waits until HAProxy's latest check of each node has passed. Before the first one has,
# a single failure marks the node as down, such as the one during an election.
await_checks() {
	until [ "$(curl -s 'http://127.0.0.1:8404/;csv' | grep -c ',UP,.*,L7OK,')" = 3 ]; do
		sleep 0.05
	done
}

stop_server() {
	[ -n "$server" ] || return 0
	kill -s "$1" "$server"
	wait "$server" 2>/dev/null
	server=
}
