# The billing application in containers. README.md explains the first start.
name: billing

x-process: &process
  build: .
  init: true
  restart: unless-stopped
  # Longer than --drain-ms and a transfer of leadership.
  stop_grace_period: 30s

x-server: &server
  <<: *process
  # The Raft ports are not published. Every container on this network has full control through them.
  command: >-
    raftchart serve --machines machines.ts --wait-for-init --plain-text-beyond-loopback
    --listen 0.0.0.0:7101 --http 0.0.0.0:7201 --web 0.0.0.0:7301
  environment:
    RAFTCHART_DATA: /data/server
    RAFTCHART_HTTP_TOKEN: ${CONSOLE_TOKEN:?set it to 16 or more letters and digits}
    APP_ORIGIN: http://127.0.0.1:8000
  mem_limit: 1g
  healthcheck:
    test:
      [
        CMD,
        node,
        -e,
        "fetch('http://127.0.0.1:7201/ready').then(({ ok }) => process.exit(ok ? 0 : 1))",
      ]
    interval: 5s
    start_period: 60s

services:
  s1:
    <<: *server
    ports: ["127.0.0.1:8005:7201", "127.0.0.1:8008:7301"]
    volumes: ["s1:/data"]
  s2:
    <<: *server
    ports: ["127.0.0.1:8006:7201", "127.0.0.1:8009:7301"]
    volumes: ["s2:/data"]
  s3:
    <<: *server
    ports: ["127.0.0.1:8007:7201", "127.0.0.1:8010:7301"]
    volumes: ["s3:/data"]
  worker:
    <<: *process
    command: raftchart worker machines.ts --servers s1:7101,s2:7101,s3:7101 --plain-text-beyond-loopback
    environment:
      BANK_URL: http://bank:8001
    scale: 2
  api:
    <<: *process
    command: jiti api.ts
    environment:
      HOST: 0.0.0.0
      SERVERS: s1:7101,s2:7101,s3:7101
      PLAIN_TEXT: "true"
      WEB_URLS: http://127.0.0.1:8008,http://127.0.0.1:8009,http://127.0.0.1:8010
    ports: ["127.0.0.1:8000:8000"]
  bank:
    <<: *process
    command: jiti bank.ts
    environment:
      HOST: 0.0.0.0

volumes:
  s1:
  s2:
  s3:
