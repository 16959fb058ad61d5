#!/usr/bin/env python3
"""Starts Chromium so that it cannot see this machine's network interfaces change.

Whenever an interface gains or loses an address, Chromium fails the requests that are still
connecting with ERR_NETWORK_CHANGED, even on loopback. Other tests start containers at the same
time, and no flag turns this off. So a seccomp filter refuses the netlink socket that Chromium
watches, and Chromium then assumes that it is online.
"""
import ctypes
import errno
import os
import socket
import sys

# From seccomp.h.
ACT_ALLOW = 0x7FFF0000
ACT_ERRNO = 0x00050000
CMP_EQ = 4


class Comparison(ctypes.Structure):
    _fields_ = [
        ("argument", ctypes.c_uint),
        ("operator", ctypes.c_int),
        ("value", ctypes.c_uint64),
        ("mask", ctypes.c_uint64),
    ]


seccomp = ctypes.CDLL("libseccomp.so.2")
seccomp.seccomp_init.restype = ctypes.c_void_p
rules = ctypes.c_void_p(seccomp.seccomp_init(ACT_ALLOW))
is_netlink = Comparison(0, CMP_EQ, socket.AF_NETLINK)
call = seccomp.seccomp_syscall_resolve_name(b"socket")
refuse = ACT_ERRNO | errno.EAFNOSUPPORT
if seccomp.seccomp_rule_add_array(rules, refuse, call, 1, ctypes.byref(is_netlink)) != 0:
    sys.exit("libseccomp rejected the rule for netlink sockets.")
if seccomp.seccomp_load(rules) != 0:
    sys.exit("The kernel rejected the seccomp filter.")
os.execvp("chromium-headless-shell", ["chromium-headless-shell", *sys.argv[1:]])
