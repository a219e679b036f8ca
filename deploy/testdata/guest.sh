#!/bin/sh -eu
# Usage: guest.sh DIR
# Writes DIR/kernel and DIR/root.img for TestGuest: the Debian release of this machine, from the mirror that
# its apt uses. It needs root, mmdebstrap, and the lists of "apt-get update".
out=$1
root=$out/root
. /etc/os-release
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' "Codename: $VERSION_CODENAME" | head -n 1)
: "${mirror:?apt has no list of the packages of Debian $VERSION_CODENAME}"

# The cloud kernel needs no initrd for NVMe and ext4. tiny-initramfs is the cheapest way to meet its dependency.
mmdebstrap --variant=essential --architectures=amd64 \
	--include=linux-image-cloud-amd64,tiny-initramfs,systemd-sysv,udev,dbus,e2fsprogs,haproxy \
	"$VERSION_CODENAME" "$root" "$mirror"
mv "$root"/boot/vmlinuz-* "$out/kernel"
rm -r "$root"/lib/modules/*/kernel "$root/etc/resolv.conf"
echo db1 >"$root/etc/hostname"
echo '127.0.0.1 localhost db1' >"$root/etc/hosts"
echo '/dev/root / ext4 defaults 0 0' >"$root/etc/fstab"

# The agent runs scripts from the second serial port. A request is a line of base64. A reply is a line
# with the exit code and the output in base64.
cat >"$root/usr/local/bin/agent" <<'END'
#!/bin/bash
stty raw -echo
echo ready
while read -r request; do
	base64 -d <<<"$request" >/run/agent.sh
	bash -e -o pipefail /run/agent.sh </dev/null &>/run/agent.out
	echo "$? $(base64 -w0 /run/agent.out)"
done
END
chmod +x "$root/usr/local/bin/agent"
cat >"$root/etc/systemd/system/agent.service" <<'END'
[Service]
ExecStart=/bin/sh -c 'exec agent <>/dev/ttyS1 >&0'
WorkingDirectory=/root
Environment=HOME=/root
IgnoreSIGPIPE=no
END
ln -s ../agent.service "$root/etc/systemd/system/multi-user.target.wants/"

mkfs.ext4 -q -d "$root" "$out/root.img" 2G
rm -rf "$root"
