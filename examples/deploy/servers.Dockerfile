# An image with the `quorate` command, for kubernetes-servers.yaml. Build it in a clone of Quorate's
# repository, and push it to your registry:
#
#   docker build --file examples/deploy/servers.Dockerfile --tag registry.example/quorate:1 .

FROM node:26-slim AS build
WORKDIR /quorate
COPY . .
RUN npm ci && mv "$(npm pack --silent)" /quorate.tgz

FROM node:26-slim
COPY --from=build /quorate.tgz /
RUN npm install --global /quorate.tgz
