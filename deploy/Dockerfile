# Build from the root of the repository: docker build -f deploy/Dockerfile -t raftchart .
# docs/2-guides/operations/deployment.md explains the first start.

FROM node:26-bookworm-slim AS build
WORKDIR /source
COPY . .
RUN npm ci --ignore-scripts && npm pack
# Install the package as a user would, with the version of XState that the tests ran with.
RUN npm install --prefix /opt/raftchart --ignore-scripts --no-audit --no-fund ./raftchart-*.tgz \
      "xstate@$(node -p "require('xstate/package.json').version")"

FROM node:26-bookworm-slim
COPY --from=build /opt/raftchart/node_modules /opt/raftchart/node_modules
RUN ln -s /opt/raftchart/node_modules/raftchart/cli/raftchart.js /usr/local/bin/raftchart \
    && install -d -o node -g node /data
# The user "node", by number so that Kubernetes can check runAsNonRoot.
USER 1000:1000
ENV NODE_ENV=production \
    NODE_OPTIONS=--max-semi-space-size=32 \
    RAFTCHART_DATA=/data/server \
    RAFTCHART_REDIS=0.0.0.0:7001 \
    RAFTCHART_ADMIN=0.0.0.0:7001 \
    RAFTCHART_LISTEN=0.0.0.0:7101 \
    RAFTCHART_HTTP=0.0.0.0:7201
VOLUME /data
EXPOSE 7001 7101 7201
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s \
  CMD ["node", "-e", "fetch('http://127.0.0.1:7201/ready').then(({ ok }) => process.exit(ok ? 0 : 1))"]
# No shell is involved, so the server is the first process and receives SIGTERM itself.
STOPSIGNAL SIGTERM
ENTRYPOINT ["raftchart"]
CMD ["serve", "--wait-for-init"]
