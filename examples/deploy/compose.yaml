# Instances of an application on one machine. Put this file beside app.mjs and its node_modules, and run:
#
#   (umask 077; echo "QUORATE_SECRET=$(npx --no-install quorate secret)" >> .env)  # once; not for git
#   docker compose up --scale app=3
#
# An update interrupts the service, but keeps the data: Compose replaces all containers at once, and gives
# each new container the anonymous /data volume of an old one. After `docker compose down`, the next
# containers get empty volumes, and start from the backup. `down --volumes` deletes the backups too.

services:
  app:
    image: node:26-slim
    command: node /app/app.mjs
    init: true
    restart: unless-stopped
    # Docker's default of 10 seconds can cut off the final backup.
    stop_grace_period: 30s
    mem_limit: 1g
    volumes: [".:/app:ro", "/data", "backups:/backups"]
    environment:
      QUORATE_DISCOVER: app:7001
      QUORATE_SECRET: ${QUORATE_SECRET:?run npx --no-install quorate secret}
      QUORATE_DATA_DIR: /data
      # Containers return with their volumes, in any order, so the group should wait for them, and not
      # continue from older data. If containers were killed and their volumes are gone, run:
      #   docker compose exec app /app/node_modules/.bin/quorate continue
      QUORATE_DATA_DIR_LASTS: "1"
      # This volume is on the same machine as the data. To survive the loss of that machine, use S3 or a
      # network share.
      QUORATE_BACKUP: /backups

volumes:
  backups:
