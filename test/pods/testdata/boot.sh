#!/bin/sh
# The first process of an emulated machine. The kernel's command line sets MACHINE to 1 or 2.
set -eu
export PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export GOGC=400 # pods do not inherit it
address=10.0.0.1$MACHINE
other=$((3 - MACHINE))

mkdir -p /dev/shm /etc/cni/net.d /etc/containerd
mount -t tmpfs tmpfs /dev/shm
mount -t cgroup2 cgroup2 /sys/fs/cgroup
mount --make-rshared /
ln -sfn /proc/self/fd /dev/fd
modprobe --all virtio_net virtio-rng overlay br_netfilter veth nf_conntrack

# Starting a pod takes much of the one slow CPU. A low weight keeps that from stalling the running pods.
echo +cpu >/sys/fs/cgroup/cgroup.subtree_control
mkdir /sys/fs/cgroup/daemons
echo 12 >/sys/fs/cgroup/daemons/cpu.weight
echo $$ >/sys/fs/cgroup/daemons/cgroup.procs

hostname "machine$MACHINE"
printf '%032d\n' "$MACHINE" >/etc/machine-id
echo '127.0.0.1 localhost' >/etc/hosts
echo 'nameserver 10.0.0.1' >/etc/resolv.conf
echo 1 >/proc/sys/net/ipv4/ip_forward
ip link set lo up
ip link set eth0 up
ip address add "$address/24" dev eth0
ip route add default via 10.0.0.1
ip route add 10.244.$other.0/24 via 10.0.0.1$other

cat >/etc/cni/net.d/pods.conflist <<END
{
  "cniVersion": "1.0.0",
  "name": "pods",
  "plugins": [{
    "type": "bridge", "isDefaultGateway": true, "hairpinMode": true,
    "ipam": {"type": "host-local", "subnet": "10.244.$MACHINE.0/24"}
  }]
}
END

# There is no registry. Under emulation, crun is much faster than runc.
cat >/etc/containerd/config.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/sandbox:test"
cni.bin_dir = "/usr/lib/cni"
registry.mirrors."docker.io".endpoint = ["http://127.0.0.1:1"]
containerd.runtimes.runc.runtime_type = "io.containerd.runc.v2"
containerd.runtimes.runc.options.BinaryName = "/usr/bin/crun"
END

cat >/etc/kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication:
  anonymous: {enabled: true}
  webhook: {enabled: false}
authorization: {mode: AlwaysAllow}
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
clusterDomain: cluster.local
clusterDNS: [10.0.0.1]
localStorageCapacityIsolation: false
END

containerd --log-level=warn &
# ctr waits for a missing socket, but gives up on one that exists and does not listen yet.
until ctr version >/dev/null; do sleep 1; done
for image in /dev/vd[c-z]; do
	ctr --namespace=k8s.io images import "$image"
done
kube-proxy --kubeconfig=/kubeconfig --cluster-cidr=10.244.0.0/16 &
kubelet --kubeconfig=/kubeconfig --config=/etc/kubelet.yaml --node-ip="$address" &
wait
