# PID 1 of a host of deploy/helm/test/kubernetes. Takes the host's number and the control plane's address.
set -euo pipefail
[ $$ = 1 ]
number="$1" api="$2"

umount --lazy /old
mount --make-rshared /
exec 9<>/dev/kmsg # The kubelet blocks on this FIFO unless it has a writer.
hostname "host$number"
echo "127.0.0.1 localhost host$number" >/etc/hosts
: >/etc/resolv.conf
printf '%032d\n' "$number" >/etc/machine-id
# Some kernels lack NAT for nftables.
for tool in {ip,ip6}tables{,-save,-restore}; do ln -sf xtables-legacy-multi "/usr/sbin/$tool"; done

until ip link show eth0 >/dev/null 2>&1; do sleep 0.2; done
ip link set lo up
ip address add "10.200.0.1$number/24" dev eth0
ip link set eth0 up
ip route add default via "$api"
for other in 1 2 3; do
  [ "$other" = "$number" ] || ip route add "10.244.$other.0/24" via "10.200.0.1$other"
done
echo 1 >/proc/sys/net/ipv4/ip_forward

mkdir -p /cni
cat >/cni/10-pods.conflist <<END
{"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "ptp",
  "ipam": {"type": "host-local", "subnet": "10.244.$number.0/24", "routes": [{"dst": "0.0.0.0/0"}]}}]}
END
# Lowering an OOM score would need CAP_SYS_RESOURCE.
cat >/containerd.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "docker.io/library/pause:local"
  restrict_oom_score_adj = true
  disable_apparmor = true
  disable_hugetlb_controller = true
  cni = { bin_dir = "/usr/lib/cni", conf_dir = "/cni" }
END
cat >/kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
cgroupDriver: cgroupfs
protectKernelDefaults: true
oomScoreAdj: 0
maxOpenFiles: $(ulimit -Hn)
clusterDNS: [$api]
clusterDomain: cluster.local
resolvConf: ""
imageGCHighThresholdPercent: 100
evictionHard: { nodefs.available: "0%", imagefs.available: "0%" }
END

containerd --config /containerd.toml >>/var/log/containerd.log 2>&1 &
until ctr version >/dev/null 2>&1; do sleep 0.5; done
# The zeros leave the kernel's connection tracking settings unchanged.
kube-proxy --kubeconfig /kubeconfig --proxy-mode iptables --cluster-cidr 10.244.0.0/16 --oom-score-adj 0 --conntrack-max-per-core 0 \
  --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0 >>/var/log/kube-proxy.log 2>&1 &
kubelet --config /kubelet.yaml --kubeconfig /kubeconfig --node-ip "10.200.0.1$number" \
  --node-labels "topology.kubernetes.io/zone=zone$number" >>/var/log/kubelet.log 2>&1 &
wait
