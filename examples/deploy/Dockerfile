# An image for an application with the main file app.mjs.

# The full image has git, which npm needs to install a package from a git URL.
FROM node:26 AS build
WORKDIR /app
COPY package*.json .npmrc* *.tgz ./
RUN npm ci --omit=dev

FROM node:26-slim
WORKDIR /app
COPY --from=build /app/node_modules node_modules
# Name your other code here, as in `COPY src src`. Never copy the whole folder: whoever can pull the image
# would get your .env, tokens, keys and backups, and every instance would start with your laptop's data.
COPY package.json *.mjs ./
# Keep the brackets. Without them, a shell gets SIGTERM in place of node.
CMD ["node", "app.mjs"]
