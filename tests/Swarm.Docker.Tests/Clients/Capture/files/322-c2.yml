version: "3.13"
services:
  web:
    image: busybox:local
    command: ["sh", "-c", "echo stack-web up; while true; do sleep 1; done"]
    environment:
      A: "1"
      B: three
    labels:
      svc.label: x
    ports:
      - "8088:80"
      - target: 81
        published: 8089
        protocol: tcp
        mode: host
    networks:
      front:
        aliases: [www]
    volumes:
      - data:/data
    secrets: [sec1]
    configs:
      - source: cfg1
        target: /etc/cfg1
        mode: 0440
    stop_grace_period: 1s
    healthcheck:
      test: ["CMD", "true"]
      interval: 2s
      timeout: 1s
      retries: 3
      start_period: 1s
    deploy:
      mode: replicated
      replicas: 1
      endpoint_mode: vip
      labels:
        dep.label: "y"
      placement:
        constraints: [node.role == manager]
        preferences:
          - spread: node.labels.zone
        max_replicas_per_node: 4
      resources:
        limits:
          cpus: "0.50"
          memory: 50M
          pids: 50
        reservations:
          cpus: "0.01"
          memory: 8M
          generic_resources:
            - discrete_resource_spec:
                kind: ssd
                value: 1
      restart_policy:
        condition: on-failure
        delay: 1s
        max_attempts: 3
        window: 10s
      update_config:
        parallelism: 1
        delay: 1s
        failure_action: rollback
        monitor: 1s
        max_failure_ratio: 0.3
        order: start-first
      rollback_config:
        parallelism: 1
        monitor: 1s
networks:
  front:
    driver: overlay
    attachable: true
    labels:
      net.label: z
    ipam:
      config:
        - subnet: 10.44.0.0/24
volumes:
  data:
    driver: local
    labels:
      v: "1"
secrets:
  sec1:
    file: sec1.txt
configs:
  cfg1:
    file: cfg1.txt
