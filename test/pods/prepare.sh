#!/bin/sh
# Usage, as root on Debian or Ubuntu for x86-64: prepare.sh
#
# Puts what the test needs into .tools/pods, once: the programs of Kubernetes, the disk of a machine, and release 0.7.
set -eu
cd "$(dirname "$0")/../.."
dir=$PWD/.tools/pods
programs='etcd=3.4 kubernetes-server=1.34 kubernetes-node=1.34 kubernetes-client=1.34 kubernetes-helm=4 coredns seaweedfs'
packages=linux-image-cloud-amd64,initramfs-tools,zstd,containerd,crun,containernetworking-plugins,iptables,conntrack,iproute2,kmod,busybox-static
previous=81a34f25

[ "$(id -u) $(uname -m)" = '0 x86_64' ] || {
	echo "prepare.sh: the test needs root, on x86-64" >&2
	exit 1
}
if ! { command -v debootstrap && command -v qemu-system-x86_64 && command -v mke2fs && command -v ip; } >/dev/null; then
	apt-get update -qq
	DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=300 install -qq --no-install-recommends \
		debootstrap debian-archive-keyring qemu-system-x86 e2fsprogs iproute2
fi
mkdir -p "$dir/bin"

for program in $programs; do
	prefix=$(sh tools/conda.sh "$program")
	ln -sf "$prefix"/bin/* "$dir/bin/"
done

if [ "$(cat "$dir/machine/contents" 2>/dev/null)" != "$programs $packages" ]; then
	root=$dir/machine/root
	rm -rf --one-file-system "$dir/machine"
	mkdir "$dir/machine"
	# Without a Debian mirror in this machine's sources, debootstrap uses its own default.
	# shellcheck disable=SC2016 # a field of apt
	mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1)
	unshare --mount --pid --fork debootstrap --variant=minbase --include=$packages bookworm "$root" ${mirror:+"$mirror"} >"$dir/debootstrap.log" || {
		tail "$dir/debootstrap.log" >&2
		exit 1
	}
	cp -L "$dir/bin/kubelet" "$dir/bin/kube-proxy" "$root/usr/local/bin/"
	# The second disk is an archive with the files of one run.
	printf '#!/bin/sh\n/bin/tar -xf /dev/vdb -C / && exec /bin/sh /boot.sh\n' >"$root/start"
	chmod +x "$root/start"
	mv "$root"/boot/vmlinuz-* "$dir/machine/kernel"
	mv "$root"/boot/initrd.img-* "$dir/machine/initrd"
	cp "$root/bin/busybox" "$dir/machine/"
	rm "$root"/var/cache/apt/archives/*.deb
	mke2fs -q -t ext4 -O ^has_journal -d "$root" "$dir/machine/disk" 6G
	rm -rf --one-file-system "$root"
	echo "$programs $packages" >"$dir/machine/contents"
fi

if [ ! -e "$dir/previous" ]; then
	rm -rf "$dir/source"
	mkdir "$dir/source"
	git archive $previous | tar -x -C "$dir/source"
	(
		cd "$dir/source"
		CGO_ENABLED=0 go build -trimpath -buildvcs=false -ldflags='-s -w -X catbird/server/telemetry.version=0.7.0' \
			-o release/bin/ ./cmd/catbird-server ./cmd/catbirdctl
		mv charts release/
	)
	mv "$dir/source/release" "$dir/previous"
	rm -r "$dir/source"
fi
