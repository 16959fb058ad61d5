/**
 * The eBPF program. The kernel runs it when a TCP connection to this machine opens, has its
 * round-trip time measured, or changes state (`struct bpf_sock_ops` in linux/bpf.h). For
 * connections to a watched port, the program writes the latest state to a map.
 *
 * The program does not modify connections, except for the flags that request these callbacks. It
 * uses only kernel helpers that are available to programs under any licence.
 */
import {
  add,
  assemble,
  call,
  copy,
  exit,
  jump,
  jumpIfEqual,
  jumpIfOther,
  type Line,
  load,
  loadMap,
  or,
  set,
  store,
} from './instructions.ts';

const LOOK_UP = 1;
const UPDATE = 2;
const SOCKET_COOKIE = 46;
const SET_FLAGS = 59;
const NAMESPACE_COOKIE = 122;

const OPENED = 5; // BPF_SOCK_OPS_PASSIVE_ESTABLISHED_CB
const STATE_CHANGED = 10; // BPF_SOCK_OPS_STATE_CB
const MEASURED = 12; // BPF_SOCK_OPS_RTT_CB
const STATE_AND_RTT_FLAGS = 4 | 8;
const ESTABLISHED = 1;

/** Offsets in `struct bpf_sock_ops`. */
const FIELD = {
  event: 0,
  oldState: 4,
  family: 20,
  ipv4: 24,
  ipv6: 32,
  localPort: 68,
  roundTrip: 80,
  flags: 84,
  state: 88,
} as const;

/** The size of a port key: the cookie of the network namespace, followed by the port. */
export const PORT_KEY_BYTES = 16;
/** The size of a connection key, which is the connection's socket cookie. */
export const CONNECTION_KEY_BYTES = 8;
/** The size of the map value that holds a connection's latest state. */
export const CONNECTION_BYTES = 32;
export const CONNECTION_FIELD = {
  family: 0,
  ipv4: 4,
  ipv6: 8,
  /** The smoothed round-trip time, in eighths of a microsecond. */
  roundTrip: 24,
  isClosed: 28,
} as const;

/** Offsets on the stack. */
const PORT_KEY = -PORT_KEY_BYTES;
const CONNECTION_KEY = PORT_KEY - CONNECTION_KEY_BYTES;
const CONNECTION = CONNECTION_KEY - CONNECTION_BYTES;

/**
 * Assembles the program. `ports` is the file descriptor of the map from watched ports to their
 * instances' connection maps.
 */
export function assembleProgram(ports: number): Buffer {
  return assemble([
    copy(6, 1), // R6: the event
    set(7, 0), // R7: whether the connection has closed
    load(32, 2, 6, FIELD.event),
    jumpIfEqual(2, OPENED, 'find the instance'),
    jumpIfEqual(2, MEASURED, 'measured'),
    jumpIfOther(2, STATE_CHANGED, 'end'),

    load(32, 2, 6, FIELD.oldState),
    jumpIfOther(2, ESTABLISHED, 'end'),
    set(7, 1),
    jump('find the instance'),

    'measured', // Round trips are also measured while a connection closes.
    load(32, 2, 6, FIELD.state),
    jumpIfOther(2, ESTABLISHED, 'end'),

    'find the instance',
    copy(1, 6),
    call(NAMESPACE_COOKIE),
    store(64, 10, PORT_KEY, 0),
    load(32, 2, 6, FIELD.localPort),
    store(64, 10, PORT_KEY + 8, 2),
    ...loadMap(1, ports),
    copy(2, 10),
    add(2, PORT_KEY),
    call(LOOK_UP),
    jumpIfEqual(0, 0, 'end'),
    copy(8, 0), // R8: the map of the instance

    copy(1, 6),
    load(32, 2, 6, FIELD.flags),
    or(2, STATE_AND_RTT_FLAGS),
    call(SET_FLAGS),

    copy(1, 6),
    call(SOCKET_COOKIE),
    store(64, 10, CONNECTION_KEY, 0),
    ...copyField(FIELD.family, CONNECTION_FIELD.family),
    ...copyField(FIELD.ipv4, CONNECTION_FIELD.ipv4),
    ...[0, 4, 8, 12].flatMap((at) => copyField(FIELD.ipv6 + at, CONNECTION_FIELD.ipv6 + at)),
    ...copyField(FIELD.roundTrip, CONNECTION_FIELD.roundTrip),
    store(32, 10, CONNECTION + CONNECTION_FIELD.isClosed, 7),
    copy(1, 8),
    copy(2, 10),
    add(2, CONNECTION_KEY),
    copy(3, 10),
    add(3, CONNECTION),
    set(4, 0),
    call(UPDATE),

    'end',
    set(0, 1),
    exit,
  ]);
}

function copyField(from: number, to: number): readonly Line[] {
  return [load(32, 2, 6, from), store(32, 10, CONNECTION + to, 2)];
}
