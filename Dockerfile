# An image with two static binaries, the chat app and no shell. To build it with tags and labels, use
# `make image`. Without VERSION, the version comes from git, or from the changelog if there is no .git.

ARG GO_VERSION=1.27
FROM --platform=$BUILDPLATFORM node:26 AS web
WORKDIR /src
COPY LICENSE ./
COPY docs docs
COPY clients/typescript clients/typescript
COPY clients/web clients/web
RUN --mount=type=cache,target=/root/.npm for package in typescript web; do \
    (cd clients/$package && npm ci --ignore-scripts --no-audit --no-fund && npm run build) || exit 1; done

# The compiler runs on the platform of the builder and cross-compiles.
FROM --platform=$BUILDPLATFORM golang:${GO_VERSION} AS build
WORKDIR /src
ENV CGO_ENABLED=0 GOTOOLCHAIN=local

# Dependencies change rarely, so they have a separate layer.
COPY go.mod go.sum ./
RUN --mount=type=cache,target=/go/pkg/mod go mod download

COPY . .
COPY --from=web /src/clients/web/dist clients/web/dist
ARG VERSION=
ARG TARGETOS TARGETARCH
RUN --mount=type=cache,target=/go/pkg/mod --mount=type=cache,target=/root/.cache/go-build \
    version="${VERSION:-$(sh tools/version.sh partial)}" && test -n "$version" && \
    GOOS=${TARGETOS} GOARCH=${TARGETARCH} go build -trimpath -buildvcs=false -tags=nomsgpack,webapp \
    -ldflags "-s -w -X catbird/server/telemetry.version=$version" \
    -o /rootfs/usr/local/bin/ ./cmd/catbird-server ./cmd/catbirdctl

# The binaries need CA certificates, a user, DATA_DIR for the embedded database, BACKUP_DIR, and /tmp for `dev`.
RUN mkdir -p /rootfs/etc/ssl/certs /rootfs/data /rootfs/backups && mkdir -m 1777 /rootfs/tmp \
    && cp /etc/ssl/certs/ca-certificates.crt /rootfs/etc/ssl/certs/ \
    && echo 'catbird:x:65532:65532:catbird:/nonexistent:/sbin/nologin' > /rootfs/etc/passwd \
    && echo 'catbird:x:65532:' > /rootfs/etc/group \
    && chown 65532:65532 /rootfs/data /rootfs/backups && chmod 0700 /rootfs/data /rootfs/backups

FROM scratch
ARG VERSION=
ARG REVISION=
LABEL org.opencontainers.image.title="catbird" \
      org.opencontainers.image.description="Delivery service for end-to-end encrypted group chat (MLS)" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}"
COPY --from=build /rootfs/ /
ENV PATH=/usr/local/bin DATA_DIR=/data BACKUP_DIR=/backups CATBIRD_CONTAINER=1
# Kubernetes (runAsNonRoot) requires a numeric user.
USER 65532:65532
# SERVICE_DOMAIN, client API, internal port, gossip.
EXPOSE 80 443 8080 8081 7946/tcp 7946/udp
ENTRYPOINT ["catbird-server"]
# A node with nightly backups and alerts. The command `serve` runs only the node, as in a cluster.
CMD ["supervise"]
