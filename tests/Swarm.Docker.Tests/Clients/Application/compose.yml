# A shop. Customers send orders to web. They pass through the queue in the cache, and the worker stores them in the database.
version: "3.8"

x-program: &program
  image: postgres # for its client psql
  environment:
    PGHOST: database
    PGUSER: postgres
  secrets: [password]
  networks: [back]
  stop_signal: SIGKILL

services:
  web:
    image: nginx
    ports: ["8080:80"]
    networks: [front]
    configs:
      - source: web
        target: /etc/nginx/conf.d/default.conf
    deploy:
      replicas: 2
      restart_policy:
        delay: 1s

  api:
    <<: *program
    command: [httpd, -f, -p, "8000", -h, /www]
    environment:
      PGHOST: database
      PGUSER: postgres
      VERSION: "${VERSION:-1}"
    configs:
      - source: orders
        target: /www/cgi-bin/orders
        mode: 0555
    networks: [front, back]
    healthcheck:
      test: wget -q -O /dev/null http://127.0.0.1:8000/cgi-bin/orders
      interval: 1s
      timeout: 30s
      retries: 100
    deploy:
      replicas: 2
      update_config:
        order: start-first
        monitor: 1s
      rollback_config:
        order: start-first
        monitor: 1s

  worker:
    <<: *program
    command: [sh, /worker]
    configs:
      - source: worker
        target: /worker

  cache:
    image: redis
    networks: [back]

  database:
    image: postgres
    environment:
      POSTGRES_PASSWORD_FILE: /run/secrets/password
    secrets: [password]
    networks: [back]
    volumes: ["data:/var/lib/postgresql/data"]

  job:
    <<: *program
    command: [sh, -c, 'PGPASSWORD=$$(cat /run/secrets/password) psql -c "CREATE TABLE IF NOT EXISTS orders (name text)"']
    deploy:
      mode: replicated-job
      restart_policy: # until the database accepts connections
        condition: on-failure
        delay: 1s

networks:
  front:
  back:

volumes:
  data:

secrets:
  password:
    file: password

configs:
  web:
    file: web.conf
  orders:
    file: orders
  worker:
    file: worker
