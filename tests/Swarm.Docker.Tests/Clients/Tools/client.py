# SPDX-License-Identifier: Apache-2.0
"""Uses services, logs, events and exec with Docker's client for Python. DOCKER_HOST is the API of a node without a cluster."""
import socket
import threading
import time

import docker

LIMIT = 300  # seconds


def wait_for(what, condition):
    end = time.monotonic() + LIMIT
    while not condition():
        if time.monotonic() > end:
            raise TimeoutError(f"this did not happen within {LIMIT} s: {what}")
        time.sleep(0.1)


client = docker.from_env(version="auto", timeout=LIMIT)
client.swarm.init(advertise_addr="10.99.0.1")
actions = []
events = client.events(decode=True, filters={"type": "service"})
threading.Thread(target=lambda: [actions.append(event["Action"]) for event in events], daemon=True).start()

service = client.services.create(
    "swarm-test:latest", ["sh", "-c", "echo hello; exec idle"], name="web", mode=docker.types.ServiceMode("replicated", 2))


def running():
    tasks = service.tasks(filters={"desired-state": "running"})
    return sum(task["Status"]["State"] == "running" for task in tasks)


wait_for("two tasks run", lambda: running() == 2)
wait_for("both tasks have printed a line", lambda: b"".join(service.logs(stdout=True)).count(b"hello") == 2)

service.reload()
service.scale(3)
wait_for("three tasks run", lambda: running() == 3)

containers = client.containers.list(filters={"label": "com.docker.swarm.service.name=web"})
assert len(containers) == 3, containers
code, output = containers[0].exec_run(["cat", "/etc/hostname"])
assert code == 0 and containers[0].id.startswith(output.decode().strip()), output

# The end of the input must reach the program, and its output must come back.
run = client.api.exec_create(containers[0].id, ["cat"], stdin=True)
stream = client.api.exec_start(run["Id"], socket=True)
stream._sock.sendall(b"through the connection")
stream._sock.shutdown(socket.SHUT_WR)
received = b""
while chunk := stream._sock.recv(4096):
    received += chunk
assert received.endswith(b"through the connection"), received

service.remove()
wait_for("the events arrive", lambda: {"create", "update", "remove"} <= set(actions))
client.swarm.leave(force=True)
print("All steps succeeded")
