"""Simulates a wide-area network, for `npm start -- --example vehicle`. It needs root.

Each host is a network namespace with a TUN device, and this program passes packets between them.
It delays the packets itself, because not every kernel has netem. The namespaces have no names, so
they end with their processes, and the machine's own network does not change.

Each line of standard input is a command, which gets a response:

    {"host": ADDRESS, "ports": [PORT]}  adds a host, and responds with the path of its namespace.
                                        These ports of its loopback lead to the machine's loopback
    {"between": [ADDRESS, ADDRESS], "roundTripMs": N}
"""
import asyncio
import contextlib
import ctypes
import fcntl
import functools
import json
import os
import socket
import struct
import subprocess
import sys

CLONE_NEWNET = 0x40000000
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000
NAMESPACE = "/proc/thread-self/ns/net"
READ_BYTES = 65536

libc = ctypes.CDLL(None, use_errno=True)
machine = os.open(NAMESPACE, os.O_RDONLY)
devices = {}
delay_seconds = {}
relays = set()


def check(result):
    if result != 0:
        raise OSError(ctypes.get_errno(), "cannot change the network namespace")


async def add_host(address, ports):
    # Nothing is awaited inside the namespace, because other tasks would open their sockets there.
    check(libc.unshare(CLONE_NEWNET))
    namespace = os.open(NAMESPACE, os.O_RDONLY)
    devices[address] = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(devices[address], TUNSETIFF, struct.pack("16sH22x", b"wan", IFF_TUN | IFF_NO_PI))
    setup = f"link set lo up\nlink set wan up\naddr add {address} dev wan\nroute add default dev wan\n"
    subprocess.run(["ip", "-batch", "-"], input=setup.encode(), check=True)
    listeners = {port: socket.create_server(("127.0.0.1", port)) for port in ports}
    check(libc.setns(machine, CLONE_NEWNET))

    asyncio.get_running_loop().add_reader(devices[address], forward_packet, address)
    for port, listener in listeners.items():
        await asyncio.start_server(functools.partial(relay, port), sock=listener)
    return f"/proc/{os.getpid()}/fd/{namespace}"


def forward_packet(source):
    packet = os.read(devices[source], READ_BYTES)
    destination = socket.inet_ntoa(packet[16:20])
    if packet[0] >> 4 == 4 and destination in devices:
        delay = delay_seconds.get(frozenset((source, destination)), 0)
        asyncio.get_running_loop().call_later(delay, os.write, devices[destination], packet)


async def relay(port, reader, writer):
    # The event loop keeps only weak references to its tasks.
    relays.add(asyncio.current_task())
    with contextlib.closing(writer), contextlib.suppress(OSError):
        far_reader, far_writer = await asyncio.open_connection("127.0.0.1", port)
        await asyncio.gather(copy(reader, far_writer), copy(far_reader, writer))
    relays.remove(asyncio.current_task())


async def copy(reader, writer):
    with contextlib.closing(writer), contextlib.suppress(OSError):
        while data := await reader.read(READ_BYTES):
            writer.write(data)
            await writer.drain()


async def main():
    while line := await asyncio.to_thread(sys.stdin.readline):
        command, response = json.loads(line), None
        if "host" in command:
            response = await add_host(command["host"], command["ports"])
        else:
            delay_seconds[frozenset(command["between"])] = command["roundTripMs"] / 2000
        print(json.dumps(response), flush=True)


asyncio.run(main())
