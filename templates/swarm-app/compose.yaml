# Compose replaces all containers at the same time. So each host has a volume, which keeps the waiting jobs and the keys.
x-host: &host
  image: dns-name:1.0.0
  restart: unless-stopped
  stop_grace_period: 40s
  init: true # As process 1, the application would ignore a SIGTERM that comes during its start.
  env_file: secret.env
  environment:
    Swarm__Peers: app-1,app-2,app-3

services:
  app-1:
    <<: *host
    hostname: app-1
    ports: ["127.0.0.1:5001:8080"]
    volumes: ["app-1:/home/app"]
  app-2:
    <<: *host
    hostname: app-2
    ports: ["127.0.0.1:5002:8080"]
    volumes: ["app-2:/home/app"]
  app-3:
    <<: *host
    hostname: app-3
    ports: ["127.0.0.1:5003:8080"]
    volumes: ["app-3:/home/app"]

volumes:
  app-1:
  app-2:
  app-3:
