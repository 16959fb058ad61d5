/** Queries are unauthenticated: whatever they send, reading it neither fails nor takes long. */
import { decode, encode, type Packet, RECURSION_DESIRED } from 'dns-packet';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { emptyResponse } from './records.ts';
import { type DnsResponse, RCODES, readQuery, truncatedResponse, writeResponse } from './wire.ts';

const QUESTION = { type: 'A', name: 'web.edge.example.org', class: 'IN' } as const;

function query(changes: Partial<Packet> = {}): Buffer {
  return encode({
    type: 'query',
    id: 4711,
    flags: RECURSION_DESIRED,
    questions: [QUESTION],
    ...changes,
  });
}

function withSubnet(...option: readonly number[]): Buffer {
  const options = [{ code: 8, data: Buffer.from(option), ip: undefined } as const];
  const edns = { type: 'OPT', name: '.', udpPayloadSize: 1_232, extendedRcode: 0 } as const;
  const record = { ...edns, ednsVersion: 0, flags: 0, flag_do: false, options };
  return query({ additionals: [record] });
}

/** The code of the answer; null: silence. */
function codeFor(bytes: Buffer): number | null {
  const read = readQuery(bytes);
  if (read.ok) return RCODES.NOERROR;
  return read.error && read.error.readUInt8(3) & 15;
}

function changed(bytes: Buffer, at: number, value: number): Buffer {
  const copy = Buffer.from(bytes);
  copy.writeUInt8(value, at);
  return copy;
}

test('a question is read', () => {
  expect(readQuery(query())).toEqual({
    ok: true,
    value: { id: 4711, question: QUESTION, isRecursionDesired: true, edns: null },
  });
});

describe('a malformed packet', () => {
  test.each([
    ['is empty', Buffer.alloc(0), null],
    ['has half a header', query().subarray(0, 11), null],
    ['is an answer', changed(query(), 2, 0x81), null],
    ['is too long', Buffer.concat([query(), Buffer.alloc(4_096)]), null],
    ['ends within the question', query().subarray(0, 20), RCODES.FORMERR],
    ['has no question', query({ questions: [] }), RCODES.FORMERR],
    ['has two questions', query({ questions: [QUESTION, QUESTION] }), RCODES.FORMERR],
    ['promises 65,535 records', changed(changed(query(), 10, 255), 11, 255), RCODES.FORMERR],
    ['has an invalid name', changed(query(), 12, 0xff), RCODES.FORMERR],
    ['has a name in binary', changed(query(), 13, 0x00), RCODES.FORMERR],
    ['has a dot in a label', changed(query(), 15, 0x2e), RCODES.FORMERR],
    ['wants to update the zone', changed(query(), 2, 5 << 3), RCODES.NOTIMP],
    [
      'asks for the version',
      query({ questions: [{ type: 'TXT', class: 'CH', name: 'version.bind' }] }),
      RCODES.REFUSED,
    ],
  ])('that %s', (_, bytes, code) => {
    expect(codeFor(bytes)).toBe(code);
  });

  test('never harms', async () => {
    const valid = [query(), withSubnet(0, 1, 24, 0, 203, 0, 113)];
    const anything = fc.uint8Array({ maxLength: 200 }).map((bytes) => Buffer.from(bytes));
    const damaged = fc
      .tuple(
        fc.constantFrom(...valid),
        fc.array(fc.tuple(fc.nat(70), fc.nat(255)), { maxLength: 6 }),
      )
      .map(([packet, changes]) =>
        changes.reduce((bytes, [at, value]) => changed(bytes, at % bytes.length, value), packet),
      );
    await fc.assert(
      fc.property(fc.oneof(anything, damaged), (bytes) => {
        const read = readQuery(bytes);
        if (read.ok) {
          const answer = writeResponse(read.value, emptyResponse('REFUSED'), { isDatagram: true });
          expect(decode(answer).id).toBe(bytes.readUInt16BE(0));
        } else if (read.error) expect(read.error.length).toBeLessThanOrEqual(bytes.length);
        const sent = truncatedResponse(bytes);
        if (sent) expect(codeFor(sent)).toBeNull();
      }),
      { numRuns: 2_000 },
    );
  });
});

describe('the network of a user', () => {
  test.each([
    ['of 24 bits', [0, 1, 24, 0, 203, 0, 113], '203.0.113.0'],
    ['of 20 bits', [0, 1, 20, 0, 203, 0, 112], '203.0.112.0'],
    ['of IPv6', [0, 2, 56, 0, 0x20, 1, 0xd, 0xb8, 0, 1, 2], '2001:db8:1:200::'],
    ['that the resolver keeps to itself', [0, 1, 0, 0], ''],
    ['with bits after the prefix', [0, 1, 20, 0, 203, 0, 113], null],
    ['with too many bytes', [0, 1, 16, 0, 203, 0, 113], null],
    ['with too few bytes', [0, 1, 24, 0, 203], null],
    ['with a scope', [0, 1, 24, 24, 203, 0, 113], null],
    ['of an unknown kind', [0, 7, 8, 0, 1], null],
  ])('%s', (_, option, address) => {
    const read = readQuery(withSubnet(...option));
    expect(read.ok ? read.value.edns?.subnet?.address : null).toBe(address);
  });
});

describe('an answer', () => {
  const found = (count: number): DnsResponse => ({
    ...emptyResponse('NOERROR'),
    answers: Array.from({ length: count }, (_, at) => ({
      type: 'A',
      name: QUESTION.name,
      ttl: 5,
      data: `203.0.113.${at}`,
    })),
    isForNetwork: true,
  });
  const write = (bytes: Buffer, answer: DnsResponse, isDatagram = true) => {
    const read = readQuery(bytes);
    if (!read.ok) throw new Error('a valid question');
    return writeResponse(read.value, answer, { isDatagram });
  };

  test('says for which users it is', () => {
    const scopeOf = (answer: DnsResponse) => {
      const [record] =
        decode(write(withSubnet(0, 1, 20, 0, 203, 0, 112), answer)).additionals ?? [];
      return record?.type === 'OPT' ? [...(record.options[0]?.data ?? [])] : null;
    };
    expect(scopeOf(found(1))).toEqual([0, 1, 20, 24, 203, 0, 112]);
    expect(scopeOf(emptyResponse('NXDOMAIN'))).toEqual([0, 1, 20, 0, 203, 0, 112]);
  });

  test.each([
    ['without EDNS', query(), 20, 512],
    ['with EDNS', withSubnet(0, 1, 0, 0), 40, 1_232],
  ])('that is too long for UDP is cut, %s', (_, bytes, count, largest) => {
    const whole = write(bytes, found(count), false);
    expect(whole.length).toBeGreaterThan(largest);
    expect(decode(whole)).toMatchObject({ flag_tc: false, answers: { length: count } });
    expect(decode(write(bytes, found(count)))).toMatchObject({ flag_tc: true, answers: [] });
    expect(write(bytes, found(5)).length).toBeLessThanOrEqual(largest);
  });
});
