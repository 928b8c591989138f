// Package pods tests rollouts of the Helm chart with real pods, under load. Run it with make test STEP=pods, as root.
//
// The control plane, DNS, PostgreSQL, Redis, a bucket and the clients run natively, in a network namespace without a
// route out. kubelet, kube-proxy and containerd change the kernel's settings, so they run only in two machines that
// QEMU emulates. The test needs two idle cores. It has no gateway, and nothing enforces the chart's NetworkPolicy.
//
// The step trial runs PostgreSQL and Redis as pods, from images that are made of Debian's programs.
//
// Each other step starts from a release with three pods. Every step can run alone. .tools/pods/logs has the logs of
// the last run.
package pods
