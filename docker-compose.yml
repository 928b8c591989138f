# Three nodes behind HAProxy, with PostgreSQL, Redis and SeaweedFS, for development. The client API
# is on http://127.0.0.1:8080, and clients transfer attachments at http://127.0.0.1:8333.
#
#   docker compose up --build
#   docker compose exec node-1 catbirdctl nodes
#   docker compose restart node-2     # no request fails
#   docker compose down --volumes     # deletes the data
#
# In the archive of a release, use an image that you have published:
#
#   IMAGE=registry.example.com/catbird docker compose up --no-build
#
# The secrets below are public. For anything but development, override them in .env.
name: catbird

x-node: &node
  image: ${IMAGE:-catbird}:${VERSION:-dev}
  build:
    context: .
    args:
      # Default: the version from git.
      VERSION: ${VERSION:-}
  command: [serve]
  environment: &environment
    DATABASE_URL: postgresql://catbird:${POSTGRES_PASSWORD:-catbird}@postgres:5432/catbird
    REDIS_URL: redis://redis:6379
    ENABLE_ACTOR_SYSTEM: ${ENABLE_ACTOR_SYSTEM:-true}
    ACTOR_ROLLOUT_PERCENT: ${ACTOR_ROLLOUT_PERCENT:-100}
    GOSSIP_JOIN: node-1:7946,node-2:7946,node-3:7946
    CLUSTER_SECRET: ${CLUSTER_SECRET:-YSBzZWNyZXQgb2YgYSBsYXB0b3AsIG5vdCBmb3IgdXNlIGVsc2V3aGVyZQ==}
    DEV_TOKENS: "true"
    JWT_SECRET: ${JWT_SECRET:-only-for-a-laptop-not-for-any-other-use}
    S3_BUCKET: catbird
    S3_ENDPOINT: http://seaweedfs:8333
    S3_PUBLIC_ENDPOINT: http://127.0.0.1:${S3_PORT:-8333}
    S3_ACCESS_KEY_ID: catbird
    S3_SECRET_ACCESS_KEY: ${S3_SECRET_ACCESS_KEY:-only-for-a-laptop}
    # HAProxy removes a node after 2 s.
    DRAIN_DELAY: 5s
    DRAIN_TIMEOUT: 30s
    LOG_FORMAT: text
  depends_on:
    postgres: {condition: service_healthy}
    redis: {condition: service_healthy}
    seaweedfs: {condition: service_healthy}
  # Longer than DRAIN_DELAY + DRAIN_TIMEOUT.
  stop_grace_period: 45s
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  healthcheck:
    # The image has no shell and no curl.
    test: [CMD, catbirdctl, --timeout=3s, nodes]
    interval: 2s
    timeout: 5s
    retries: 5
    start_period: 30s

services:
  balancer:
    image: haproxy:3.0-alpine
    ports: ["127.0.0.1:${PORT:-8080}:8080"]
    volumes: ["./deploy/compose/haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro"]
    depends_on:
      node-1: {condition: service_healthy}
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]

  node-1:
    <<: *node
    environment: {<<: *environment, NODE_NAME: node-1}

  node-2:
    <<: *node
    environment: {<<: *environment, NODE_NAME: node-2}
    depends_on:
      node-1: {condition: service_healthy}

  node-3:
    <<: *node
    environment: {<<: *environment, NODE_NAME: node-3}
    depends_on:
      node-1: {condition: service_healthy}

  postgres:
    image: postgres:17-alpine
    environment:
      POSTGRES_USER: catbird
      POSTGRES_DB: catbird
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:-catbird}
    volumes: ["postgres:/var/lib/postgresql/data"]
    healthcheck:
      # Through TCP, because PostgreSQL accepts connections to its socket before it is initialized.
      test: [CMD, pg_isready, --host=127.0.0.1, --username=catbird, --dbname=catbird]
      interval: 1s
      timeout: 3s
      retries: 60
    restart: unless-stopped

  redis:
    image: redis:7-alpine
    # Catbird needs no persistence in Redis.
    command: [redis-server, --protected-mode, "no", --save, "", --appendonly, "no", --maxmemory, 256mb, --maxmemory-policy, noeviction]
    healthcheck:
      test: [CMD, redis-cli, ping]
      interval: 1s
      timeout: 3s
      retries: 60
    restart: unless-stopped
    read_only: true
    tmpfs: [/data]

  seaweedfs:
    image: chrislusf/seaweedfs:4.18
    # Only the S3 port checks a key, so the others listen on the container's loopback interface.
    entrypoint: [sh, -c]
    command:
      - |
        until echo s3.bucket.list | weed shell -master=127.0.0.1:9333 | grep -q catbird; do
          echo s3.bucket.create -name catbird | weed shell -master=127.0.0.1:9333 || sleep 1
        done &
        exec weed server -s3 -dir=/data -ip=127.0.0.1 -s3.ip.bind=0.0.0.0 -s3.port.iceberg=0 \
          -master.peers=none -master.volumeSizeLimitMB=1024 -volume.max=32 -volume.preStopSeconds=0
    environment:
      AWS_ACCESS_KEY_ID: catbird
      AWS_SECRET_ACCESS_KEY: ${S3_SECRET_ACCESS_KEY:-only-for-a-laptop}
    ports: ["127.0.0.1:${S3_PORT:-8333}:8333"]
    volumes: ["seaweedfs:/data"]
    healthcheck:
      test: [CMD-SHELL, "echo s3.bucket.list | weed shell -master=127.0.0.1:9333 | grep -q catbird"]
      interval: 5s
      timeout: 10s
      retries: 30
    restart: unless-stopped

volumes:
  seaweedfs:
  postgres:
