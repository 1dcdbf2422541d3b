# Three servers on one machine. docs/2-guides/operations/deployment.md explains the first start.
name: raftchart

x-server: &server
  build:
    context: ..
    dockerfile: deploy/Dockerfile
  restart: unless-stopped
  # Longer than --drain-ms and a transfer of leadership.
  stop_grace_period: 30s
  # A server sizes --maxmemory by this limit.
  mem_limit: 2g
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  ulimits:
    nofile: 65536

x-environment: &environment
  RAFTCHART_PASSWORD: ${RAFTCHART_PASSWORD:?set it to a long random password}
  # Optional: a separate secret for repairs of replicated actors.
  RAFTCHART_HTTP_ADMIN_TOKEN: ${ADMIN_TOKEN:-}
  # The Raft port demands the password. It is not published, since its traffic is not encrypted.
  RAFTCHART_PLAIN_TEXT_BEYOND_LOOPBACK: "true"

services:
  s1:
    <<: *server
    environment:
      <<: *environment
      RAFTCHART_ANNOUNCE: s1
    ports: ["127.0.0.1:7001:7001", "127.0.0.1:7201:7201"]
    volumes: ["s1:/data"]
  s2:
    <<: *server
    environment:
      <<: *environment
      RAFTCHART_ANNOUNCE: s2
    ports: ["127.0.0.1:7002:7001", "127.0.0.1:7202:7201"]
    volumes: ["s2:/data"]
  s3:
    <<: *server
    environment:
      <<: *environment
      RAFTCHART_ANNOUNCE: s3
    ports: ["127.0.0.1:7003:7001", "127.0.0.1:7203:7201"]
    volumes: ["s3:/data"]

volumes:
  s1:
  s2:
  s3:
