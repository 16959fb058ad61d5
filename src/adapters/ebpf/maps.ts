/** The maps through which the eBPF program sends the state of connections to this process. */
import { closeSync } from 'node:fs';
import { limits } from '../../core/base/limits/limits.ts';
import { bpf, bpfAttributes, cookieAt, SystemCallError } from './kernel.ts';
import {
  CONNECTION_BYTES,
  CONNECTION_FIELD,
  CONNECTION_KEY_BYTES,
  PORT_KEY_BYTES,
} from './program.ts';
import { AF_INET, userAddress } from './user-address.ts';

const MAP_CREATE = 0;
const MAP_UPDATE_ELEM = 2;
const MAP_DELETE_ELEM = 3;
const MAP_LOOKUP_AND_DELETE_BATCH = 25;
const HASH = 1;
const HASH_OF_MAPS = 13;
/** The kernel allocates entries when they are needed. */
const BPF_F_NO_PREALLOC = 1;

const BATCH = 512;
const keys = Buffer.alloc(BATCH * CONNECTION_KEY_BYTES);
const values = Buffer.alloc(BATCH * CONNECTION_BYTES);

/** The newest state of a connection that has changed since the last read. */
export interface ConnectionChange {
  readonly cookie: number;
  readonly address: string;
  readonly roundTripUs: number;
  readonly isClosed: boolean;
}

/** The connections of one instance that have changed since the last read. */
export class ConnectionMap {
  readonly fd = createMap({
    0: HASH,
    4: CONNECTION_KEY_BYTES,
    8: CONNECTION_BYTES,
    12: limits.changedConnections,
  });

  /**
   * Removes and returns all entries of the map. `addresses` holds the addresses of already known
   * connections, by cookie.
   */
  takeAll(addresses: ReadonlyMap<number, string>): readonly ConnectionChange[] {
    const taken: ConnectionChange[] = [];
    const position = Buffer.alloc(8);
    const arrays = { 8: position, 16: keys, 24: values };
    for (let pointers: Record<number, Buffer> = arrays; ; pointers = { 0: position, ...arrays }) {
      const attributes = bpfAttributes({ 32: BATCH, 36: this.fd }, pointers);
      const isLast = isAtEnd(() =>
        bpf('reading the connections', MAP_LOOKUP_AND_DELETE_BATCH, attributes),
      );
      const count = attributes.bytes.readUInt32LE(32);
      for (let at = 0; at < count; at += 1) taken.push(changeAt(at, addresses));
      if (isLast) return taken;
    }
  }

  close(): void {
    closeSync(this.fd);
  }
}

function isAtEnd(readBatch: () => void): boolean {
  try {
    readBatch();
    return false;
  } catch (error) {
    if (error instanceof SystemCallError && error.code === 'ENOENT') return true;
    throw error;
  }
}

function changeAt(index: number, addresses: ReadonlyMap<number, string>): ConnectionChange {
  const at = index * CONNECTION_BYTES;
  const cookie = cookieAt(keys, index * CONNECTION_KEY_BYTES);
  return {
    cookie,
    address: addresses.get(cookie) ?? addressAt(at),
    roundTripUs: values.readUInt32LE(at + CONNECTION_FIELD.roundTrip) / 8,
    isClosed: values.readUInt32LE(at + CONNECTION_FIELD.isClosed) !== 0,
  };
}

function addressAt(at: number): string {
  const family = values.readUInt32LE(at + CONNECTION_FIELD.family);
  const field = family === AF_INET ? CONNECTION_FIELD.ipv4 : CONNECTION_FIELD.ipv6;
  return userAddress(family, values, at + field);
}

/**
 * The eBPF map from each watched port to its instance's `ConnectionMap`. An update takes a few
 * milliseconds, because the kernel waits until no program uses the old entry.
 */
export class PortMap {
  readonly fd: number;
  /** An instance and its successor may briefly share a port, in which case the last entry wins. */
  readonly #instances = new Map<string, readonly ConnectionMap[]>();

  constructor() {
    // The kernel requires a template for the inner maps.
    const example = new ConnectionMap();
    try {
      this.fd = createMap({
        0: HASH_OF_MAPS,
        4: PORT_KEY_BYTES,
        8: 4,
        12: limits.watchedPorts,
        20: example.fd,
      });
    } finally {
      example.close();
    }
  }

  add(namespace: bigint, port: number, connections: ConnectionMap): void {
    this.#set(namespace, port, [...this.#of(namespace, port), connections]);
  }

  remove(namespace: bigint, port: number, connections: ConnectionMap): void {
    const others = this.#of(namespace, port).filter((one) => one !== connections);
    if (others.length < this.#of(namespace, port).length) this.#set(namespace, port, others);
  }

  close(): void {
    closeSync(this.fd);
  }

  #of(namespace: bigint, port: number): readonly ConnectionMap[] {
    return this.#instances.get(`${namespace} ${port}`) ?? [];
  }

  #set(namespace: bigint, port: number, instances: readonly ConnectionMap[]): void {
    const key = Buffer.alloc(PORT_KEY_BYTES);
    key.writeBigUInt64LE(namespace, 0);
    key.writeUInt32LE(port, 8);
    const last = instances.at(-1);
    if (last === undefined) {
      this.#instances.delete(`${namespace} ${port}`);
      bpf('releasing a port', MAP_DELETE_ELEM, bpfAttributes({ 0: this.fd }, { 8: key }));
      return;
    }
    const value = Buffer.alloc(4);
    value.writeUInt32LE(last.fd);
    const attributes = bpfAttributes({ 0: this.fd }, { 8: key, 16: value });
    bpf('watching a port', MAP_UPDATE_ELEM, attributes);
    this.#instances.set(`${namespace} ${port}`, instances);
  }
}

function createMap(fields: Readonly<Record<number, number>>): number {
  return bpf('creating a map', MAP_CREATE, bpfAttributes({ ...fields, 16: BPF_F_NO_PREALLOC }));
}
