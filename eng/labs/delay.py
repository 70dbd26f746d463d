#!/usr/bin/python3
"""Runs a command in a private network whose round trips take longer, even on a kernel without netem. Requires root.

usage: eng/labs/delay.py MILLISECONDS COMMAND [ARGUMENT...]

Each loopback packet passes through this script, which holds it for half of MILLISECONDS. The network has no route out.
"""
import collections
import ctypes
import fcntl
import os
import select
import struct
import subprocess
import sys
import time

CLONE_NEWNET = 0x40000000
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000

# Packets that this machine sends go to the tunnel, before the rule that would deliver them. Those that return from it are delivered.
SETUP = """
ip link set lo up
ip link set delay mtu 65000 txqueuelen 10000 up
sysctl -qw net.ipv4.conf.delay.route_localnet=1 net.ipv4.conf.delay.accept_local=1 net.ipv4.conf.{all,delay}.rp_filter=0
sysctl -qw net.ipv4.tcp_early_demux=0
ip route add 127.0.0.0/8 dev delay src 127.0.0.1 table 100
ip rule add pref 10 iif lo ipproto tcp lookup 100
ip rule add pref 20 lookup local
ip rule del pref 0
"""


def open_tunnel() -> int:
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET) != 0:
        sys.exit(f"Error: cannot create a network namespace: {os.strerror(ctypes.get_errno())}. Run this script as root.")
    tunnel = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(tunnel, TUNSETIFF, struct.pack("16sH22x", b"delay", IFF_TUN | IFF_NO_PI))
    subprocess.run(["bash", "-ec", SETUP], check=True)
    return tunnel


def relay(tunnel: int, seconds: float, command: subprocess.Popen) -> int:
    held: collections.deque[tuple[float, bytes]] = collections.deque()
    exited = os.pidfd_open(command.pid)
    while True:
        timeout = max(0.0, held[0][0] - time.monotonic()) if held else None
        ready = select.select([tunnel, exited], [], [], timeout)[0]
        if exited in ready:
            return command.wait()
        if ready:
            held.append((time.monotonic() + seconds, os.read(tunnel, 65536)))
        while held and held[0][0] <= time.monotonic():
            os.write(tunnel, held.popleft()[1])


if len(sys.argv) < 3 or not sys.argv[1].replace(".", "", 1).isdigit():
    sys.exit(__doc__)
sys.exit(relay(open_tunnel(), float(sys.argv[1]) / 2000, subprocess.Popen(sys.argv[2:])))
