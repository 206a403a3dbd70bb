# An image for an application with the main file app.mjs.
#
# Add the line `quorate-data` to .dockerignore. Otherwise `COPY . .` copies the data directory of your
# laptop into every instance. Git needs no such line, because Quorate puts a .gitignore into each new
# data directory.

# The full image has git, which npm needs to install a package from a git URL.
FROM node:22 AS build
WORKDIR /app
COPY . .
RUN npm ci --omit=dev

FROM node:22-slim
WORKDIR /app
COPY --from=build /app .
# Keep the brackets. Without them, a shell gets SIGTERM in place of node.
CMD ["node", "app.mjs"]
