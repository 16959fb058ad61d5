"""Simulates cameras above a conveyor belt, for `npm start -- --example camera`.

Each camera is a pseudo-terminal, because that is a device file that any user can create. It sends
one JPEG frame per line, in base64. Each line of standard input is a command, which gets a response:

    {"plug": PATH}    makes PATH a link to a new camera
    {"unplug": PATH}  removes the link and the camera
    {"parcels": N}    puts up to 5 parcels on the belt
"""
import base64
import json
import os
import select
import sys
import threading
import time
import tty

import cv2
import numpy

FRAME_SECONDS = 0.2
parcels = 0
cameras = {}


def draw_frame():
    frame = numpy.random.randint(50, 80, (180, 400, 3), numpy.uint8)
    shift = int(time.monotonic() * 20) % 70
    for index in range(parcels):
        centre = (35 + 65 * index + shift, 60 + index % 2 * 45)
        corners = cv2.boxPoints((centre, (42, 32), 25 * index))
        cv2.fillConvexPoly(frame, corners.astype(numpy.int32), (90, 150, 200))
    # A blue lid and a scrap of cardboard, which the detector must not count.
    cv2.circle(frame, (60 + shift, 156), 16, (200, 110, 40), -1)
    cv2.circle(frame, (220 + shift, 156), 6, (90, 150, 200), -1)
    return cv2.imencode(".jpg", frame, (cv2.IMWRITE_JPEG_QUALITY, 70))[1]


def send_frames(path, camera):
    # A blocking write would keep a camera without a reader from being unplugged.
    os.set_blocking(camera, False)
    unsent = b""
    while cameras.get(path) == camera:
        if not unsent:
            time.sleep(FRAME_SECONDS)
            unsent = base64.b64encode(draw_frame()) + b"\n"
        if select.select([], [camera], [], FRAME_SECONDS)[1]:
            unsent = unsent[os.write(camera, unsent) :]
    os.close(camera)


def plug(path):
    # `device` stays open, or a real terminal could get its path while a node still has it reserved.
    cameras[path], device = os.openpty()
    tty.setraw(device)
    os.symlink(os.ttyname(device), path)
    threading.Thread(target=send_frames, args=(path, cameras[path]), daemon=True).start()


def unplug(path):
    del cameras[path]
    os.unlink(path)


try:
    for command in map(json.loads, sys.stdin):
        if "plug" in command:
            plug(command["plug"])
        elif "unplug" in command:
            unplug(command["unplug"])
        else:
            parcels = command["parcels"]
        print("null", flush=True)
finally:
    for link in list(cameras):
        unplug(link)
# A normal exit can abort while a thread is inside OpenCV.
os._exit(0)
