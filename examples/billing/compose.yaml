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
  command: serve --machines machines.ts --wait-for-init
  environment: &environment
    # The second group listens on 7111. The Raft ports demand the password, but their traffic is
    # not encrypted, so they are not published.
    RAFTCHART_LISTEN: 0.0.0.0:7101
    RAFTCHART_PLAIN_TEXT_BEYOND_LOOPBACK: "true"
    # For backups and changes of the members. Workers and the API tier need the password too.
    RAFTCHART_ADMIN: 0.0.0.0:7001
    RAFTCHART_PASSWORD: ${RAFTCHART_PASSWORD:?set it to a long random password}
    # For probes, metrics, the console and "raftchart actors". Only the admin token allows repairs.
    RAFTCHART_HTTP: 0.0.0.0:7201
    RAFTCHART_HTTP_TOKEN: ${CONSOLE_TOKEN:?set it to 16 or more letters and digits}
    RAFTCHART_HTTP_ADMIN_TOKEN: ${ADMIN_TOKEN:?set it to 16 or more letters and digits}
    RAFTCHART_WEB: 0.0.0.0:7301
    APP_ORIGIN: http://127.0.0.1:8000
  mem_limit: 1g

services:
  s1:
    <<: *server
    environment: { <<: *environment, RAFTCHART_ANNOUNCE: s1 }
    ports: ["127.0.0.1:8005:7201", "127.0.0.1:8008:7301"]
    volumes: ["s1:/data"]
  s2:
    <<: *server
    environment: { <<: *environment, RAFTCHART_ANNOUNCE: s2 }
    ports: ["127.0.0.1:8006:7201", "127.0.0.1:8009:7301"]
    volumes: ["s2:/data"]
  s3:
    <<: *server
    environment: { <<: *environment, RAFTCHART_ANNOUNCE: s3 }
    ports: ["127.0.0.1:8007:7201", "127.0.0.1:8010:7301"]
    volumes: ["s3:/data"]
  worker:
    <<: *process
    command: >-
      worker machines.ts --servers s1:7101,s2:7101,s3:7101 --plain-text-beyond-loopback
      --client-token-file /run/secrets/password --http 0.0.0.0:7201
    secrets: [password]
    environment:
      BANK_URL: http://bank:8001
    scale: 2
  api:
    <<: *process
    entrypoint: jiti api.ts
    healthcheck: { disable: true }
    environment:
      HOST: 0.0.0.0
      SERVERS: s1:7101,s2:7101,s3:7101
      PLAIN_TEXT: "true"
      TOKEN: ${RAFTCHART_PASSWORD}
      WEB_URLS: http://127.0.0.1:8008,http://127.0.0.1:8009,http://127.0.0.1:8010
    ports: ["127.0.0.1:8000:8000"]
  bank:
    <<: *process
    entrypoint: jiti bank.ts
    healthcheck: { disable: true }
    environment:
      HOST: 0.0.0.0

secrets:
  password: { environment: RAFTCHART_PASSWORD }

volumes:
  s1:
  s2:
  s3:
