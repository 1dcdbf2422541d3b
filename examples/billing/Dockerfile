# One image for the servers, the workers and the API tier. README.md has the commands.
# Its servers start like those of deploy/Dockerfile, so it also fits the files in deploy.
FROM node:26-bookworm-slim
WORKDIR /app
COPY raftchart-*.tgz ./
RUN echo '{ "type": "module" }' > package.json \
    && npm install --ignore-scripts --no-audit --no-fund ./raftchart-*.tgz \
      xstate@5 zod@4 fastify@5 jiti@2 vite@8 react@19 react-dom@19 @xstate/react@6 \
    && install -d -o node -g node /data
COPY *.ts tsconfig.json ./
COPY page page
RUN npx vite build page
# The user "node", by number so that Kubernetes can check runAsNonRoot.
USER 1000:1000
ENV NODE_ENV=production \
    NODE_OPTIONS=--max-semi-space-size=32 \
    PATH=/app/node_modules/.bin:$PATH \
    RAFTCHART_MACHINES=/app/machines.ts \
    RAFTCHART_DATA=/data/server \
    RAFTCHART_ADMIN=0.0.0.0:7001 \
    RAFTCHART_LISTEN=0.0.0.0:7101 \
    RAFTCHART_HTTP=0.0.0.0:7201
EXPOSE 7001 7101 7201
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s \
  CMD ["node", "-e", "fetch('http://127.0.0.1:7201/ready').then(({ ok }) => process.exit(ok ? 0 : 1))"]
# No shell is involved, so the server is the first process and receives SIGTERM itself.
STOPSIGNAL SIGTERM
ENTRYPOINT ["raftchart"]
CMD ["serve", "--wait-for-init"]
