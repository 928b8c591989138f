# One node with the chat app, HTTPS, nightly backups and alerts. See docs/proxy.md.
#
# Write your settings into .env in this directory, and run `docker compose up --detach --build`:
#
#   SERVICE_DOMAIN=chat.example.org
#   ACME_CA=letsencrypt
#   ALERT_URL=https://ntfy.example.org/my-secret-topic
#
# In the archive of a release, set IMAGE to one that you have published, and pass --no-build instead.
name: catbird-host

services:
  catbird:
    container_name: catbird
    image: ${IMAGE:-catbird}:${VERSION:-dev}
    build: ../..
    env_file: .env
    environment:
      SERVICE_DOMAIN: ${SERVICE_DOMAIN:?write it into .env}
      ENABLE_ACTOR_SYSTEM: ${ENABLE_ACTOR_SYSTEM:-true}
      BACKUP_SHARE_FILES: ${BACKUP_SHARE_FILES:-true}
      NODE_NAME: catbird
      # Refuse a misspelled setting or half a list in .env.
      CATBIRD_CHECK_NAMES: "1"
    ports: ["80:80", "443:443"]
    volumes: ["data:/data", "backups:/backups"]
    restart: unless-stopped
    # Longer than DRAIN_DELAY + DRAIN_TIMEOUT.
    stop_grace_period: 45s
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    sysctls: {net.ipv4.ip_unprivileged_port_start: 0}
    # Unlike the default driver, this one limits the size of the log.
    logging: {driver: local}

# Without IPv6 here, Docker relays IPv6 clients from the gateway's address, and they share one rate limit.
networks:
  default:
    name: catbird
    enable_ipv6: true
    ipam:
      config: [{subnet: "fd6b:3c1e:9a47::/64"}]

# `docker compose down --volumes` deletes both, so keep copies of the backups in a bucket.
volumes:
  data:
    name: ${DATA_VOLUME:-catbird}
  backups:
    name: catbird-backups
