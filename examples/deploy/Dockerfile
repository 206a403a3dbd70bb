# An image for an application with the main file app.mjs.

# The full image has git, which npm needs to install a package from a git URL.
FROM node:26 AS build
WORKDIR /app
COPY . .
# Without this `rm`, every instance would start with the data directory of your laptop.
RUN rm -rf quorate-data && npm ci --omit=dev

FROM node:26-slim
WORKDIR /app
COPY --from=build /app .
# Keep the brackets. Without them, a shell gets SIGTERM in place of node.
CMD ["node", "app.mjs"]
