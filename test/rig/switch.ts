/**
 * The links of a `Network`: takes IP packets from the TUN devices of its hosts, and delivers each
 * after the delay of its link. A program of its own with a single loop, because Node's timers have
 * whole milliseconds, and because reading such a device would block a thread of Node for each host.
 *
 * It reads a `SwitchCommand` from each line of its standard input, and answers it with an empty
 * line. It ends with its parent.
 */
import { constants, openSync, readSync, writeSync } from 'node:fs';
import koffi from 'koffi';
import { must } from '../../src/core/base/assert.ts';
import { Heap, type HeapItem } from '../../src/core/base/collections/heap.ts';

export interface LinkSetting {
  /** The number of the sending host. */
  readonly from: number;
  readonly to: number;
  /** null: all packets are lost. */
  readonly delayMs: number | null;
}

export type SwitchCommand =
  /** Makes the next device. The first one has the number 1. */
  { readonly device: string } | { readonly links: readonly LinkSetting[] };

interface Packet extends HeapItem {
  readonly dueMs: number;
  /** Packets with the same time keep their order. */
  readonly sequence: number;
  readonly device: number;
  readonly bytes: Uint8Array;
}

/** The third byte of an address is the number of its host. */
const HOSTS_MAX = 255;
const DESTINATION_NUMBER_AT = 18;
const PACKET_BYTES_MAX = 65_536;
const STANDARD_INPUT = 0;
/** Of <poll.h>. */
const POLLIN = 1;
/** Of <linux/if_tun.h>: a device for IP packets without a header of its own. */
const TUNSETIFF = 0x400454ca;
const IFF_TUN = 0x0001;
const IFF_NO_PI = 0x1000;
const IFREQ_BYTES = 40;
const IFREQ_FLAGS_AT = 16;
/** Of <sched.h>: runs before all normal programs. */
const SCHED_FIFO = 1;
const SECOND = 1_000_000_000n;

const libc = koffi.load(null);
const ioctl = libc.func('int ioctl(int fd, unsigned long request, void *argument)');
const read = libc.func('long read(int fd, void *buffer, size_t length)');
const write = libc.func('long write(int fd, const void *buffer, size_t length)');
const setScheduler = libc.func(
  'int sched_setscheduler(int process, int policy, const int *priority)',
);
const ppoll = libc.func('int ppoll(void *files, ulong count, const void *timeout, void *mask)');

/** An array of `struct pollfd`: a file as 32 bits, then the wanted and the present events. */
class PolledFiles {
  readonly #memory = new ArrayBuffer((HOSTS_MAX + 1) * 8);
  readonly #files = new Int32Array(this.#memory);
  readonly #events = new Int16Array(this.#memory);
  readonly #bytes = new Uint8Array(this.#memory);
  /** Seconds and nanoseconds. */
  readonly #timeout = new BigInt64Array(2);
  #count = 0;
  #isAnyReadable = false;

  add(file: number): void {
    this.#files[2 * this.#count] = file;
    this.#events[4 * this.#count + 2] = POLLIN;
    this.#count += 1;
  }

  /** Returns when a file can be read, or after `timeoutMs`; null: without a limit. */
  wait(timeoutMs: number | null): void {
    const nanoseconds = BigInt(Math.ceil((timeoutMs ?? 0) * 1e6));
    this.#timeout[0] = nanoseconds / SECOND;
    this.#timeout[1] = nanoseconds % SECOND;
    const timeout = timeoutMs === null ? null : this.#timeout;
    // A signal ends the call without new events.
    this.#isAnyReadable = ppoll(this.#bytes, this.#count, timeout, null) > 0;
  }

  isReadable(index: number): boolean {
    return this.#isAnyReadable && this.#events[4 * index + 3] !== 0;
  }
}

/** The file of each device, by the number of its host. The first place is the standard input. */
const files = [STANDARD_INPUT];
const polled = new PolledFiles();
const delaysMs = new Float64Array((HOSTS_MAX + 1) ** 2);
const packets = new Heap<Packet>(
  [],
  (one, other) =>
    one.dueMs < other.dueMs || (one.dueMs === other.dueMs && one.sequence < other.sequence),
);
const buffer = Buffer.alloc(PACKET_BYTES_MAX);
let received = 0;
let input = '';

function openDevice(name: string): void {
  const file = openSync('/dev/net/tun', constants.O_RDWR);
  const request = Buffer.alloc(IFREQ_BYTES);
  request.write(name);
  request.writeInt16LE(IFF_TUN | IFF_NO_PI, IFREQ_FLAGS_AT);
  if (ioctl(file, TUNSETIFF, request) < 0)
    throw new Error(`the device ${name} cannot be made (errno ${koffi.errno()})`);
  files.push(file);
  polled.add(file);
}

function receive(from: number): void {
  const length = read(must(files[from], 'the file of a device'), buffer, PACKET_BYTES_MAX);
  const isIpv4 = (buffer[0] ?? 0) >> 4 === 4;
  const to = buffer[DESTINATION_NUMBER_AT] ?? 0;
  const delayMs = delaysMs[from * (HOSTS_MAX + 1) + to] ?? 0;
  const device = files[to];
  if (length <= 0 || !isIpv4 || to === 0 || device === undefined || delayMs === Infinity) return;
  received += 1;
  const dueMs = performance.now() + delayMs;
  packets.push({
    dueMs,
    sequence: received,
    device,
    bytes: Buffer.from(buffer.subarray(0, length)),
    at: -1,
  });
}

/** Delivers the packets that are due. Returns the time until the next one, or null. */
function deliver(): number | null {
  for (let packet = packets.pop(); packet; packet = packets.pop()) {
    const remainingMs = packet.dueMs - performance.now();
    if (remainingMs > 0) {
      packets.push(packet);
      return remainingMs;
    }
    write(packet.device, packet.bytes, packet.bytes.length);
  }
  return null;
}

function readCommands(): void {
  const length = readSync(STANDARD_INPUT, buffer);
  if (length === 0) process.exit();
  const lines = (input + buffer.toString('utf8', 0, length)).split('\n');
  input = lines.pop() ?? '';
  for (const line of lines) {
    const command: SwitchCommand = JSON.parse(line);
    if ('device' in command) openDevice(command.device);
    else
      for (const { from, to, delayMs } of command.links)
        delaysMs[from * (HOSTS_MAX + 1) + to] = delayMs ?? Infinity;
    writeSync(1, '\n');
  }
}

// Packets are late if other programs run first. Without the right to this, some are.
setScheduler(0, SCHED_FIFO, [1]);
polled.add(STANDARD_INPUT);
for (;;) {
  polled.wait(deliver());
  if (polled.isReadable(0)) readCommands();
  for (let number = 1; number < files.length; number += 1)
    if (polled.isReadable(number)) receive(number);
}
