#!/bin/sh
# Builds the image, loads it into the local cluster of kubectl's current context, and installs the chart's trial there.
# Run it with `make trial`. Running it again upgrades the trial to the current source.
set -eu
cd "$(dirname "$0")/.."

fail() {
	printf 'make trial: %s\n' "$1" >&2
	exit 1
}

for program in docker kubectl helm; do
	command -v $program >/dev/null || fail "this needs $program"
done

context=$(kubectl config current-context 2>/dev/null) || fail "kubectl has no cluster: run kind create cluster, minikube start or k3d cluster create"
case $context in
kind-*) set -- kind load docker-image --name "${context#kind-}" ;;
k3d-*) set -- k3d image import --cluster "${context#k3d-}" ;;
*)
	minikube status --profile "$context" >/dev/null 2>&1 ||
		fail "kubectl's context $context is not a running cluster of kind, minikube or k3d: choose one with kubectl config use-context"
	set -- minikube image load --profile "$context"
	;;
esac
command -v "$1" >/dev/null || fail "this needs $1"
kubectl --context "$context" version >/dev/null || fail "the cluster $context is not running"

echo 'Building the image. The first time, this takes several minutes.'
docker build --build-arg VERSION="$(sh tools/version.sh)" --tag catbird:trial .
# The tag changes with the image, so that an upgrade replaces the pods.
tag=trial-$(docker image inspect --format '{{.Id}}' catbird:trial | cut -c8-19)
docker tag catbird:trial "catbird:$tag"
"$@" "catbird:$tag"

echo 'Waiting for the pods.'
helm upgrade --install catbird charts/catbird --kube-context "$context" --namespace catbird-trial --create-namespace \
	--reset-then-reuse-values --set trial.enabled=true --set image.tag="$tag" --wait --timeout 10m
