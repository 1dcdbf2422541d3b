# One image for the servers, the workers and the API tier. README.md has the commands.
FROM node:22-bookworm-slim
WORKDIR /app
COPY raftchart-*.tgz ./
RUN echo '{ "type": "module" }' > package.json \
    && npm install --ignore-scripts --no-audit --no-fund ./raftchart-*.tgz \
      xstate@5 fastify@5 jiti@2 vite@8 react@19 react-dom@19 @xstate/react@6 \
    && install -d -o node -g node /data
COPY *.ts tsconfig.json ./
COPY page page
RUN npx vite build page
USER node
ENV NODE_ENV=production PATH=/app/node_modules/.bin:$PATH
