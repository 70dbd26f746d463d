#!/usr/bin/python3
"""Starts a program with a file descriptor store, as systemd does. The machines in eng/checks/week.sh don't run systemd.

usage: eng/labs/fd-store.py PROGRAM [ARGUMENT...]

The first call in a network namespace starts a background process that holds the descriptors until it is killed.
"""
import fcntl
import os
import socket
import sys

NAME = "swarm-fd-store"


def keep(notifications, starts):
    stored = {}
    notifications.setblocking(False)
    while True:
        with starts.accept()[0] as program:
            # Until now, the descriptors have waited in their messages. This keeps them open, too.
            try:
                while True:
                    text, descriptors, _, _ = socket.recv_fds(notifications, 4096, 1)
                    if descriptors:
                        stored[text.split(b"FDNAME=")[1]] = descriptors[0]
            except BlockingIOError:
                socket.send_fds(program, [b":".join(stored) + b"\n"], list(stored.values()))


def start_store():
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notifications, socket.socket(socket.AF_UNIX) as starts:
        notifications.bind(f"\0{NAME}")
        starts.bind(f"\0{NAME}-starts")
        starts.listen()
        if os.fork() == 0:
            # faketime waits for each process that has its pipe.
            for descriptor in set(range(3, 256)) - {notifications.fileno(), starts.fileno()}:
                os.closerange(descriptor, descriptor + 1)
            keep(notifications, starts)


def run(command):
    with socket.socket(socket.AF_UNIX) as store:
        if store.connect_ex(f"\0{NAME}-starts") != 0:
            start_store()
            store.connect(f"\0{NAME}-starts")
        names, received, _, _ = socket.recv_fds(store, 4096, 16)
    copies = [fcntl.fcntl(descriptor, fcntl.F_DUPFD_CLOEXEC, 100) for descriptor in received]
    os.closerange(3, 100)
    for number, copy in enumerate(copies, 3):
        os.dup2(copy, number)
    os.environ.update(NOTIFY_SOCKET=f"@{NAME}", LISTEN_PID=str(os.getpid()), LISTEN_FDS=str(len(copies)), LISTEN_FDNAMES=names.decode().strip())
    os.execvp(command[0], command)


if sys.argv[1:] in ([], ["-h"], ["--help"]):
    print(__doc__, end="")
else:
    run(sys.argv[1:])
