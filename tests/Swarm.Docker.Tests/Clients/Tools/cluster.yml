# A cluster and its content, with all modules of Ansible for Docker's Swarm mode. DOCKER_HOST is the API of a node.
- hosts: localhost
  gather_facts: false
  tasks:
    - name: Create the cluster
      community.docker.docker_swarm:
        advertise_addr: 10.99.0.1
        task_history_retention_limit: 4

    - name: Label the node
      community.docker.docker_node:
        hostname: node1
        labels:
          zone: a

    - name: Create a network
      community.docker.docker_network:
        name: shop
        driver: overlay
        attachable: true
        labels:
          team: shop

    - name: Create a secret
      community.docker.docker_secret:
        name: password
        data: correct-horse

    - name: Create a config
      community.docker.docker_config:
        name: greeting
        data: welcome

    - name: Create a service
      community.docker.docker_swarm_service:
        name: web
        image: swarm-test:latest
        args: [web]
        replicas: 2
        env:
          LEVEL: debug
        labels:
          team: shop
        networks: [shop]
        publish:
          - published_port: 8080
            target_port: 80
        secrets:
          - secret_name: password
        configs:
          - config_name: greeting
            filename: /greeting
        placement:
          constraints: [node.labels.zone == a]
        limits:
          memory: 64M

    - name: Deploy a stack
      community.docker.docker_stack:
        name: extra
        resolve_image: never
        compose:
          - version: "3.8"
            services:
              idle:
                image: swarm-test:latest
                environment:
                  LEVEL: debug
