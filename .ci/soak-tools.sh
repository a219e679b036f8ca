# The programs that only the steps of .ci/soak need.

grpcurl=github.com/fullstorydev/grpcurl/cmd/grpcurl@v1.9.4
go_programs=$(go env GOPATH | cut -d: -f1)/bin
kubernetes_packages="kubernetes-helm=4.2.0 kubernetes-server=1.34.3"
kubernetes_programs="helm kube-apiserver kube-controller-manager"
kubernetes=$cache/${kubernetes_packages//[ =]/-}-${kubernetes_programs// /-}
seaweedfs_package=seaweedfs=4.18
seaweedfs=$cache/${seaweedfs_package/=/-}
PATH=$kubernetes/bin:$seaweedfs/bin:$PATH:$go_programs

install_soak_tools() {
	install_tools
	require_programs strace:strace mkfs.btrfs:btrfs-progs mkfs.ext4:e2fsprogs fusermount3:fuse3 ip:iproute2 jq:jq \
		redis-server:redis-server haproxy:haproxy perl:perl ps:procps deb-systemd-helper:init-system-helpers
	require_packages python3-django gunicorn puma ruby-railties ruby-actionpack php-intl php-mbstring php-sqlite3 php-xml
	command -v prometheus >/dev/null || extract_tool prometheus prometheus
	command -v etcd >/dev/null || extract_tool etcd etcd-server
	[ -d /usr/local/share/mediawiki ] || extract_mediawiki
	command -v grpcurl >/dev/null || GOBIN=$go_programs go install $grpcurl
	install_npm_packages "$PWD/test/applications/testdata/express"
	install_from_conda "$kubernetes" "$kubernetes_packages" "$kubernetes_programs" # for the Helm chart
	install_from_conda "$seaweedfs" "$seaweedfs_package" weed                      # an S3 server for the archive
	in_modules go mod download                                                     # .ci/macos and .ci/wine have no network
}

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

# Installing MediaWiki's package would start a web server.
extract_mediawiki() {
	unpack mediawiki mediawiki-classes
	find "$work/mediawiki" -type l -lname '/*' -delete # they lead to the system's own wiki
	cp -RP "$work/mediawiki/usr/share/mediawiki" /usr/local/share/
}
