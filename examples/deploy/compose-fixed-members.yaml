# Three fixed members on one machine. They need lasting names, which the replicas of one service do not
# have, so there are three services. Put this file beside app.mjs and its node_modules, and run:
#
#   (umask 077; echo "QUORATE_SECRET=$(npx --no-install quorate secret)" >> .env)  # once; not for git
#   docker compose --file compose-fixed-members.yaml up
#
# Do not make one service depend on the health of another: none is healthy until two of them run.
#
# Fixed members need a signal handler (docs/guides/deploy.md), and refuse QUORATE_BACKUP, so save
# snapshots regularly (docs/guides/backups.md).

x-app: &app
  image: node:26-slim
  command: node /app/app.mjs
  init: true
  restart: unless-stopped
  stop_grace_period: 30s
  mem_limit: 1g
  volumes: [".:/app:ro", "data:/data"]
  environment:
    QUORATE_CLUSTER: app-1:7001,app-2:7001,app-3:7001
    QUORATE_DATA_DIR: /data
    QUORATE_HTTP: 127.0.0.1:8001
    QUORATE_SECRET: ${QUORATE_SECRET:?run npx --no-install quorate secret}
  healthcheck:
    test:
      [
        CMD,
        node,
        -e,
        "fetch('http://127.0.0.1:8001/readyz').then((r) => process.exit(r.ok ? 0 : 1))",
      ]
    interval: 10s

services:
  app-1: { <<: *app, hostname: app-1 }
  app-2: { <<: *app, hostname: app-2 }
  app-3: { <<: *app, hostname: app-3 }

volumes:
  data:
