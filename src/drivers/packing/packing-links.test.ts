/** Both ends of a link, with the encoding of the uplink between them. */
import { expect, test } from 'vitest';
import { limits } from '../../core/base/limits/limits.ts';
import {
  type DesiredMessage,
  downMessageSchema,
  encodeMessage,
  type Hello,
  upMessageSchema,
} from '../../core/model/messages/messages.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import { readSpec } from '../../core/model/spec/stored-spec.ts';
import { summary } from '../../core/orchestrator/testing/site.ts';
import type { DownlinkListener, UplinkListener } from '../../ports/uplink.ts';
import { PackingDownlink } from './packing-downlink.ts';
import { PackingUplink } from './packing-uplink.ts';

const TEXT = 'the config; '.repeat(100);

function specOf(command: string, text = TEXT, more: object = {}): ServiceSpec {
  return readSpec({
    runtime: 'process',
    command: [command],
    files: [{ path: 'a', text }],
    ...more,
  });
}

function desired(session: string, specs: readonly ServiceSpec[]): DesiredMessage {
  const set = specs.map((spec, at) => ({ id: `web-${at}`, service: 'web', spec, release: 3 }));
  const versions = { epoch: 'e', from: 0, to: 1, more: false };
  return { type: 'desired', session, ...versions, set, unset: [], heartbeatMs: 1_000 };
}

function helloOf(session: string): Hello {
  const child = { kind: 'node', software: 'test', summary: summary('n1') } as const;
  return { type: 'hello', protocol: 2, session, ...child, epoch: '', version: 0, instances: [] };
}

class Link {
  /** What the child has on its disk. */
  stored: readonly ServiceSpec[] = [];
  isLosing = false;
  lastText = '';
  readonly received: unknown[] = [];
  readonly reopened: string[] = [];
  parentEnd: DownlinkListener | undefined;
  childEnd: UplinkListener | undefined;
  readonly parent = new PackingDownlink({
    open: async (listener) => {
      this.parentEnd = listener;
    },
    send: (_child, message) => {
      this.lastText = encodeMessage(message);
      if (!this.isLosing) this.deliver(this.lastText);
    },
    disconnect: () => undefined,
    close: async () => undefined,
  });
  readonly child = new PackingUplink(
    {
      open: (listener) => {
        this.childEnd = listener;
      },
      send: (message) => {
        this.lastText = encodeMessage(message);
        this.parentEnd?.received('n1', upMessageSchema.parse(JSON.parse(this.lastText)));
      },
      reopen: (reason) => this.reopened.push(reason),
      close: async () => undefined,
    },
    () => this.stored,
  );

  constructor(...stored: ServiceSpec[]) {
    const ignore = () => undefined;
    this.stored = stored;
    void this.parent.open({ received: ignore, closed: ignore });
    this.child.open({ opened: ignore, closed: ignore, received: (one) => this.received.push(one) });
    this.child.send(helloOf('s'));
  }

  deliver(text: string): void {
    this.childEnd?.received(downMessageSchema.parse(JSON.parse(text)));
  }

  /** Checks that the child gets the whole specs, and returns what has crossed the link. */
  transfer(specs: readonly ServiceSpec[], session = 's'): string {
    this.parent.send('n1', desired(session, specs));
    expect(this.received.splice(0)).toEqual([desired(session, specs)]);
    return this.lastText;
  }
}

test('a spec and a text cross the link once', () => {
  const link = new Link();
  const first = link.transfer([specOf('old'), specOf('old'), specOf('other')]);
  expect([first.split(TEXT).length, first.split('"old"').length]).toEqual([2, 2]);
  expect(link.transfer([specOf('old')])).not.toMatch(/the config|"old"/);
  expect(link.transfer([specOf('new')])).not.toContain(TEXT);
});

test('a session begins with what the child has stored, and keeps that if the child drops it', () => {
  const link = new Link(specOf('web'));
  link.stored = [];
  expect(link.transfer([specOf('web')])).not.toMatch(/the config|"command"/);
  link.child.send(helloOf('next'));
  expect(link.transfer([specOf('web')], 'next')).toContain(TEXT);
});

test('after a lost text, the child passes nothing on until a new session has brought it', () => {
  const link = new Link();
  link.isLosing = true;
  link.parent.send('n1', desired('s', [specOf('old')]));
  link.isLosing = false;
  link.parent.send('n1', desired('s', [specOf('other', ''), specOf('new')]));
  link.parent.send('n1', desired('s', []));
  expect(link.received).toEqual([]);
  expect(link.reopened).toEqual([expect.stringMatching(/digest \w+ is missing/)]);
  link.child.send(helloOf('next'));
  expect(link.transfer([specOf('new')], 'next')).toContain(TEXT);
});

test('a late message of an earlier session does not disturb the next one', () => {
  const link = new Link(specOf('web'));
  const late = link.transfer([specOf('web')]);
  link.stored = [];
  link.child.send(helloOf('next'));
  link.deliver(late);
  expect([link.received, link.reopened]).toEqual([[], []]);
});

const USE = { name: 'db', onChange: 'restart', isImageLogin: false };
const TABLE = { inputs: ['secrets.db'], uses: [USE], configVariables: [], paths: [''], cells: [0] };

test.for([
  ['a spec', (text: string) => ({ sealed: { used: [{ ...USE, digest: 'd' }], texts: [text] } })],
  [
    'a site table',
    (text: string) => {
      const secretOf = (digest: string) => ({ digest, keys: ['KEY'], texts: [text + digest] });
      return { siteTable: { ...TABLE, items: [secretOf('a'), 'a value', secretOf('b')] } };
    },
  ],
] as const)('the ciphertexts of %s are always sent, and change no digest', ([, secretsOf]) => {
  const [old, resealed] = ['old', 'resealed'].map((text) => text.repeat(200));
  const link = new Link(specOf('web', TEXT, secretsOf(`${old}`)));
  const hello = link.lastText;
  expect(link.transfer([specOf('web', TEXT, secretsOf(`${resealed}`))])).not.toContain('"command"');
  expect(new Link(specOf('web', TEXT, secretsOf(`${resealed}`))).lastText).toBe(hello);
});

test('a child that lists no digests is sent whole specs, and whole specs reach a child', () => {
  const link = new Link(specOf('web'));
  link.parentEnd?.received('n1', { ...helloOf('old'), protocol: 1 });
  const whole = encodeMessage(desired('old', [specOf('web')]));
  for (const _ of [1, 2]) expect(link.transfer([specOf('web')], 'old')).toBe(whole);
});

test('a hello lists only the first digests, and the other specs are sent', () => {
  const specs = Array.from({ length: limits.helloDigests }, (_, at) => specOf(`web${at}`));
  const link = new Link(...specs);
  expect(JSON.parse(link.lastText).digests).toHaveLength(limits.helloDigests);
  expect(link.transfer(specs).split('"command"')).toHaveLength(2);
});

test.for([
  ['texts', 1, limits.sessionTextsLength],
  ['digests', limits.sessionDigests, 1],
] as const)('both ends forget a session with too many %s', ([, count, length]) => {
  const link = new Link(specOf('web'));
  link.transfer(Array.from({ length: count }, (_, at) => specOf(`web${at}`, 'x'.repeat(length))));
  const reference = `"${JSON.parse(link.lastText).packed.set[0].spec}"`;
  const reset = link.transfer([specOf('web')]);
  expect(reset).toContain(TEXT);
  const again = link.transfer([specOf('web')]);
  expect(again).not.toContain(TEXT);
  link.deliver(again.replace(/"\w{32}"/, reference));
  expect(link.reopened).toHaveLength(1);
});
