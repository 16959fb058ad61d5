"""Finds parcels in a camera's frames. Serves their number at /, and the frame at /frame.jpg."""
import base64
import os
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import cv2
import numpy

# The range of hue, saturation and value.
CARDBOARD = ((8, 70, 110), (28, 200, 255))
PARCEL_PIXELS_MIN = 400


def read_frames(path):
    """Reads the format of cameras.py. For a real camera, use cv2.VideoCapture(path) instead."""
    with open(os.open(path, os.O_RDONLY | os.O_NOCTTY), "rb") as device:
        device.readline()  # An earlier reader may have taken the start of this frame.
        for line in device:
            jpeg = numpy.frombuffer(base64.b64decode(line), numpy.uint8)
            yield cv2.imdecode(jpeg, cv2.IMREAD_COLOR)


def mark_parcels(frame):
    """Returns the number of parcels, and the frame with a box around each."""
    colours = cv2.cvtColor(cv2.medianBlur(frame, 5), cv2.COLOR_BGR2HSV)
    mask = cv2.inRange(colours, *CARDBOARD)
    outlines, _ = cv2.findContours(mask, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)
    parcels = [one for one in outlines if cv2.contourArea(one) >= PARCEL_PIXELS_MIN]
    for parcel in parcels:
        cv2.rectangle(frame, cv2.boundingRect(parcel), (0, 255, 0), 2)
    return len(parcels), frame


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        count, frame = latest
        if self.path == "/frame.jpg":
            content_type, body = "image/jpeg", cv2.imencode(".jpg", frame)[1].tobytes()
        else:
            content_type, body = "text/plain", f"{count} parcels\n".encode()
        self.send_response(200)
        self.send_header("Content-Type", content_type)
        self.send_header("Refresh", "1")
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


results = map(mark_parcels, read_frames(os.environ["DEVICE_BELT_CAMERA"]))
# The instance is ready once it listens, so it waits for a frame first.
latest = next(results)
server = ThreadingHTTPServer(("", int(os.environ["PORT"])), Handler)
threading.Thread(target=server.serve_forever, daemon=True).start()
logged = None
for latest in results:
    if latest[0] != logged:
        logged = latest[0]
        print(f"{logged} parcels on the belt", flush=True)
