/**
 * Seals datagrams with the cluster key, using AES-256-GCM (NIST SP 800-38D).
 *
 * A datagram consists of the version (1 byte), the key number (4), the session (12), a counter (6),
 * the encrypted part and its tag (16). The encrypted part holds the number of the sender's newest
 * key (4), the sender's name prefixed with its length (1), and the content. The receiver's name is
 * authenticated but not sent.
 *
 * Each process has a session, which is a random number. The process derives its own key from the
 * cluster key and the session (HKDF, RFC 5869), and uses the datagram counter as the nonce, so no
 * nonce is used twice with a key, even after a restart. Random nonces under one shared key would be
 * safe for only 2^32 datagrams (section 8.3), which ten thousand members send within days.
 */
import {
  createCipheriv,
  createDecipheriv,
  createSecretKey,
  hkdfSync,
  type KeyObject,
  randomBytes,
} from 'node:crypto';
import { remember } from '../../core/base/collections/remember.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { MemberList } from '../../core/swim/member-list.ts';
import type { GossipKey } from '../../ports/datagram.ts';
import { ReplayWindow } from './replay-window.ts';

const CIPHER = 'aes-256-gcm';
const PURPOSE = 'tendril gossip 1';
const KEY_BYTES = 32;
const TAG_BYTES = 16;
const VERSION = 1;
const KEY_NUMBER_AT = 1;
const SESSION_AT = 5;
const SESSION_BYTES = 12;
const COUNT_AT = SESSION_AT + SESSION_BYTES;
const COUNT_BYTES = 6;
const HEADER_BYTES = COUNT_AT + COUNT_BYTES;
const NAME_AT = 5;

export interface OpenedDatagram {
  readonly from: string;
  readonly content: Buffer;
}

interface Session {
  readonly key: KeyObject;
  readonly window: ReplayWindow;
}

/** A key of the cluster, and what this process derives from it. */
interface OwnKey extends GossipKey {
  readonly sendingKey: KeyObject;
}

export class DatagramSeal {
  readonly #name: string;
  readonly #session = randomBytes(SESSION_BYTES);
  #count = 0;
  /** The cluster's keys, newest first. */
  #keys: readonly OwnKey[] = [];
  #members = new MemberList([]);
  /** The newest key that each member has. Used only while there are several keys. */
  #newestOf = new Map<string, number>();
  /** Keyed by key number and session, with the most recently heard sessions last. */
  readonly #sessions = new Map<string, Session>();

  constructor(name: string) {
    this.#name = name;
  }

  setMembers(members: MemberList): void {
    this.#members = members;
  }

  setKeys(keys: readonly GossipKey[]): void {
    const before = this.#keys[0]?.number;
    this.#keys = keys
      .map((key) => ({ ...key, sendingKey: deriveKey(key, this.#session) }))
      .sort((a, b) => b.number - a.number);
    if (this.#keys.length < 2) this.#newestOf.clear();
    else if (before !== undefined)
      for (const { name } of this.#members.members)
        if (!this.#newestOf.has(name)) this.#newestOf.set(name, before);
  }

  /** Encrypts a datagram for the member `to`. Returns null if this process has no cluster key. */
  seal(to: string, content: Uint8Array): Buffer | null {
    const [newest] = this.#keys;
    if (!newest) return null;
    const shared = this.#newestOf.get(to) ?? newest.number;
    const key = this.#keys.find(({ number }) => number <= shared) ?? newest;
    const header = Buffer.alloc(HEADER_BYTES);
    header.writeUInt8(VERSION);
    header.writeUInt32BE(key.number, KEY_NUMBER_AT);
    this.#session.copy(header, SESSION_AT);
    header.writeUIntBE(this.#count, COUNT_AT, COUNT_BYTES);
    this.#count += 1;
    const cipher = createCipheriv(CIPHER, key.sendingKey, nonceOf(header));
    cipher.setAAD(Buffer.concat([header, Buffer.from(to)]));
    const fields = Buffer.alloc(NAME_AT);
    fields.writeUInt32BE(newest.number);
    fields.writeUInt8(this.#name.length, NAME_AT - 1);
    return Buffer.concat([
      header,
      cipher.update(fields),
      cipher.update(this.#name, 'latin1'),
      cipher.update(content),
      cipher.final(),
      cipher.getAuthTag(),
    ]);
  }

  /** Authenticates and decrypts a datagram. If it is refused, returns the reason as a string. */
  open(datagram: Buffer): OpenedDatagram | string {
    if (datagram.length < HEADER_BYTES + NAME_AT + TAG_BYTES || datagram[0] !== VERSION)
      return 'it is not a gossip datagram';
    const number = datagram.readUInt32BE(KEY_NUMBER_AT);
    const key = this.#keys.find((one) => one.number === number);
    if (!key) return 'it is sealed with an old or unknown key';
    const id = datagram.toString('latin1', KEY_NUMBER_AT, COUNT_AT);
    const session = this.#sessions.get(id) ?? {
      key: deriveKey(key, datagram.subarray(SESSION_AT, COUNT_AT)),
      window: new ReplayWindow(),
    };
    const opened = this.#decrypt(datagram, session.key);
    if (opened === null) return 'it is not sealed with the key of this cluster';
    remember(this.#sessions, id, session, limits.gossipSessions);
    if (!session.window.accept(datagram.readUIntBE(COUNT_AT, COUNT_BYTES))) return 'it is a replay';
    const nameEnd = NAME_AT + opened.readUInt8(NAME_AT - 1);
    const from = opened.toString('latin1', NAME_AT, nameEnd);
    if (!this.#members.has(from)) return 'its sender is not a member';
    if (this.#keys.length > 1) this.#newestOf.set(from, opened.readUInt32BE());
    return { from, content: opened.subarray(nameEnd) };
  }

  #decrypt(datagram: Buffer, key: KeyObject): Buffer | null {
    const header = datagram.subarray(0, HEADER_BYTES);
    const tagAt = datagram.length - TAG_BYTES;
    const decipher = createDecipheriv(CIPHER, key, nonceOf(header), { authTagLength: TAG_BYTES });
    decipher.setAAD(Buffer.concat([header, Buffer.from(this.#name)]));
    decipher.setAuthTag(datagram.subarray(tagAt));
    const opened = decipher.update(datagram.subarray(HEADER_BYTES, tagAt));
    try {
      decipher.final();
      return opened;
    } catch {
      return null;
    }
  }
}

function deriveKey({ secret }: GossipKey, session: Uint8Array): KeyObject {
  return createSecretKey(Buffer.from(hkdfSync('sha256', secret, session, PURPOSE, KEY_BYTES)));
}

/** The nonce is the counter, padded with leading zeros. */
function nonceOf(header: Buffer): Buffer {
  return Buffer.concat([Buffer.alloc(SESSION_BYTES - COUNT_BYTES), header.subarray(COUNT_AT)]);
}
