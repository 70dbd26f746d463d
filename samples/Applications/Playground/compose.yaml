services:
  app:
    build: .
    restart: unless-stopped
    init: true # As process 1, the application would ignore a SIGTERM during startup.
    stop_grace_period: 40s
    ports: ["127.0.0.1:5000:8080"]
    group_add: ["${DOCKER_GID:?set it to the group ID of /var/run/docker.sock}"]
    volumes:
      - /var/run/docker.sock:/var/run/docker.sock
      - state:/home/app

volumes:
  state:
