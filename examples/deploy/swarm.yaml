# Three instances of an application in Docker Swarm. The image needs the package @aws-sdk/client-s3.
#
#   npx --no-install quorate secret | docker secret create quorate -     # once
#   docker secret create aws ./aws-credentials              # once; an AWS credentials file for the bucket
#   docker stack deploy --compose-file swarm.yaml shop

version: "3.8"
services:
  app:
    image: registry.example/app:1
    command: [node, app.mjs]
    # Docker's default of 10 seconds can cut off the final backup.
    stop_grace_period: 30s
    secrets: [quorate, aws]
    environment:
      QUORATE_DISCOVER: tasks.app:7001
      QUORATE_SECRET_FILE: /run/secrets/quorate
      QUORATE_HOST: "{{.Node.Hostname}}"
      QUORATE_BACKUP: s3://my-bucket/shop
      AWS_REGION: us-east-1
      AWS_SHARED_CREDENTIALS_FILE: /run/secrets/aws
      # If most instances are killed at once, the others go on after a minute, and may lose the last
      # writes. If all are killed, new ones lose the writes since the last backup. Without this line,
      # they wait for "quorate continue".
      QUORATE_ON_LOSS: auto
    # The name tasks.app lists a task only after its health check has passed. If the check always waited
    # for the store, the first three tasks would never find one another. Without any check, a rolling
    # deploy would stop old tasks before the new ones had the data. So this check passes if the
    # application answers, and also while fewer than three tasks are listed.
    healthcheck:
      test:
        - CMD
        - node
        - --eval
        - >-
          const areFew = () => dns.promises.resolve4("tasks.app").then((all) => all.length < 3, () => true);
          fetch("http://127.0.0.1:3000").then(({ ok }) => ok, areFew).then((ok) => process.exit(ok ? 0 : 1));
      interval: 5s
      timeout: 10s
      retries: 60 # five minutes, which outlasts the wait after a crash of most tasks
    deploy:
      replicas: 3
      resources: { limits: { memory: 1G } }
      update_config: { order: start-first, parallelism: 1, failure_action: rollback }
      rollback_config: { order: start-first, parallelism: 1 }
secrets:
  quorate: { external: true }
  aws: { external: true }
