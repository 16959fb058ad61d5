/**
 * Parses queries and encodes responses: RFC 1035, with EDNS (RFC 6891) and client subnets (RFC
 * 7871). Queries come from unauthenticated clients, so parsing never throws.
 */
import {
  type Answer,
  AUTHORITATIVE_ANSWER,
  type DecodedPacket,
  decode,
  encode,
  type OptAnswer,
  type PacketOpt,
  type Question,
  RECURSION_DESIRED,
  TRUNCATED_RESPONSE,
} from 'dns-packet';
import { limits } from '../../core/base/limits/limits.ts';
import { addressText } from '../../core/base/networks.ts';
import { ok, type Result, refused } from '../../core/base/result.ts';

export const RCODES = {
  NOERROR: 0,
  FORMERR: 1,
  SERVFAIL: 2,
  NXDOMAIN: 3,
  NOTIMP: 4,
  REFUSED: 5,
  /** An extended response code, whose upper bits are sent in the EDNS record. */
  BADVERS: 16,
} as const;
export type Rcode = keyof typeof RCODES;

const HEADER_BYTES = 12;
/** The largest datagram that a client without EDNS accepts. */
const PLAIN_DATAGRAM_BYTES = 512;
const CLIENT_SUBNET = 8;
/**
 * Matches the query names that are accepted: non-empty labels of printable ASCII. DNS allows any
 * byte in a label, but service names are printable, and other bytes would not survive decoding. A
 * dot at either end of a label would decode as an extra, empty label.
 */
const NAME = /^(\.|[!-\-/-~]+(\.[!-\-/-~]+)*)$/;
/**
 * The prefix length that a response depends on, by address family. Matches the networks of
 * core/base/networks.ts.
 */
const SCOPES: Readonly<Record<number, number>> = { 1: 24, 2: 56 };

/** The part of the user's address that a resolver passes on. */
export interface ClientSubnet {
  readonly address: string;
  /** The option as received, which the response echoes. */
  readonly option: Buffer;
}

export interface DnsQuery {
  readonly id: number;
  readonly question: Question;
  readonly isRecursionDesired: boolean;
  /** Null if the client does not support EDNS. */
  readonly edns: {
    readonly datagramBytes: number;
    readonly version: number;
    readonly subnet: ClientSubnet | null;
  } | null;
}

export interface DnsResponse {
  readonly rcode: Rcode;
  readonly answers: readonly Answer[];
  readonly authorities: readonly Answer[];
  readonly additionals: readonly Answer[];
  /** Whether users on other networks may get a different response. */
  readonly isForNetwork: boolean;
}

/** Parses a query. On failure, returns the error response to send, or null to send nothing. */
export function readQuery(bytes: Buffer): Result<DnsQuery, Buffer | null> {
  // Ignore anything but a query, because responding to a response could start an endless loop.
  if (!isQuery(bytes)) return refused(null);
  if (((bytes.readUInt8(2) >> 3) & 15) !== 0) return refused(errorResponse(bytes, 'NOTIMP'));
  const malformed = refused(errorResponse(bytes, 'FORMERR'));
  // Check the section counts first, because the decoder allocates memory based on them.
  const [questions = 0, answers = 0, authorities = 0, additionals = 0] = [4, 6, 8, 10].map((at) =>
    bytes.readUInt16BE(at),
  );
  if (questions !== 1 || answers + authorities > 0 || additionals > 2) return malformed;
  let packet: DecodedPacket;
  try {
    packet = decode(bytes);
  } catch {
    return malformed;
  }
  const [question] = packet.questions ?? [];
  const optRecords = (packet.additionals ?? []).filter(
    (one): one is OptAnswer => one.type === 'OPT',
  );
  if (!question || !NAME.test(question.name) || optRecords.length > 1) return malformed;
  if (question.class !== 'IN') return refused(errorResponse(bytes, 'REFUSED'));
  const edns = optRecords[0] ? readEdns(optRecords[0]) : null;
  if (edns === 'malformed') return malformed;
  const { id = 0, flag_rd: isRecursionDesired } = packet;
  return ok({ id, question, isRecursionDesired, edns });
}

/** Whether the message is a query rather than a response, and has a valid size. */
function isQuery(bytes: Buffer): boolean {
  const isSized = bytes.length >= HEADER_BYTES && bytes.length <= limits.dnsQueryBytes;
  return isSized && (bytes.readUInt8(2) & 0x80) === 0;
}

/** Returns the same message, marked as a truncated response. Null if it is not a query. */
export function truncatedResponse(bytes: Buffer): Buffer | null {
  if (!isQuery(bytes)) return null;
  const answer = Buffer.from(bytes);
  answer.writeUInt8(bytes.readUInt8(2) | 0x82, 2);
  return answer;
}

/** Builds an error response to `query` that consists of only a header. */
function errorResponse(query: Buffer, rcode: Rcode): Buffer {
  const answer = Buffer.alloc(HEADER_BYTES);
  query.copy(answer, 0, 0, 3);
  answer.writeUInt8(0x80 | (query.readUInt8(2) & 0x79), 2); // keeps the opcode and RD
  answer.writeUInt8(RCODES[rcode], 3);
  return answer;
}

function readEdns(record: OptAnswer): NonNullable<DnsQuery['edns']> | 'malformed' {
  const option = record.options.find(({ code }) => code === CLIENT_SUBNET);
  const subnet = option?.data ? readSubnet(option.data) : null;
  if (subnet === 'malformed') return subnet;
  return { datagramBytes: record.udpPayloadSize, version: record.ednsVersion, subnet };
}

/**
 * Parses the EDNS client subnet option (RFC 7871, section 6). The address bits after the prefix
 * must be zero.
 */
function readSubnet(option: Buffer): ClientSubnet | 'malformed' {
  if (option.length < 4) return 'malformed';
  const family = option.readUInt16BE(0);
  const prefix = option.readUInt8(2);
  const scope = option.readUInt8(3);
  const given = option.subarray(4);
  // A prefix of 0 means that the resolver may not disclose its user's address.
  if (prefix === 0 && given.length === 0 && scope === 0) return { address: '', option };
  const size = family === 1 ? 4 : family === 2 ? 16 : 0;
  const unused = (8 - (prefix & 7)) & 7;
  const last = given.at(-1) ?? 0;
  if (prefix > size * 8 || given.length !== Math.ceil(prefix / 8) || scope !== 0)
    return 'malformed';
  if ((last & ((1 << unused) - 1)) !== 0) return 'malformed';
  const bytes = [...given, ...new Array<number>(size - given.length).fill(0)];
  return { address: addressText(bytes), option };
}

/**
 * Encodes a response. With `isDatagram`, a response that is too long is truncated, so that the
 * client retries over TCP.
 */
export function writeResponse(
  query: DnsQuery,
  answer: DnsResponse,
  { isDatagram }: { readonly isDatagram: boolean },
): Buffer {
  const { datagramBytes = PLAIN_DATAGRAM_BYTES } = query.edns ?? {};
  const whole = encodeResponse(query, answer, 0);
  const largest = isDatagram
    ? Math.min(limits.dnsDatagramBytes, Math.max(PLAIN_DATAGRAM_BYTES, datagramBytes))
    : 0xffff;
  if (whole.length <= largest) return whole;
  const nothing = { answers: [], authorities: [], additionals: [] };
  return encodeResponse(query, { ...answer, ...nothing }, TRUNCATED_RESPONSE);
}

function encodeResponse(
  { id, question, isRecursionDesired, edns }: DnsQuery,
  { rcode, answers, authorities, additionals, isForNetwork }: DnsResponse,
  truncation: number,
): Buffer {
  const code = RCODES[rcode];
  const isOwn = rcode === 'NOERROR' || rcode === 'NXDOMAIN';
  const ednsRecord: OptAnswer = {
    type: 'OPT',
    name: '.',
    udpPayloadSize: limits.dnsDatagramBytes,
    extendedRcode: code >> 4,
    ednsVersion: 0,
    flags: 0,
    flag_do: false,
    options: edns?.subnet ? [scopedOption(edns.subnet, isForNetwork)] : [],
  };
  return encode({
    type: 'response',
    id,
    flags:
      truncation |
      (isOwn ? AUTHORITATIVE_ANSWER : 0) |
      (isRecursionDesired ? RECURSION_DESIRED : 0) |
      (code & 15),
    questions: [question],
    answers: [...answers],
    authorities: [...authorities],
    additionals: edns ? [...additionals, ednsRecord] : [...additionals],
  });
}

/**
 * Builds the client subnet option for a response. Its scope tells the resolver which users may be
 * served the cached response.
 */
function scopedOption({ address, option }: ClientSubnet, isForNetwork: boolean): PacketOpt {
  const data = Buffer.from(option);
  if (isForNetwork && address !== '') data.writeUInt8(SCOPES[option.readUInt16BE(0)] ?? 0, 3);
  return { code: CLIENT_SUBNET, data, ip: undefined };
}
