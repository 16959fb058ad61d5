/** Secrets on their way from an orchestrator through a cluster to a node, with real keys. */

import { beforeAll, beforeEach, expect, test } from 'vitest';
import { makeKey } from '../../adapters/tls/certificate-request.ts';
import { ChildSealer, openText, publicKeyOf } from '../../adapters/tls/child-sealer.ts';
import { keyFingerprint } from '../../adapters/tls/fingerprint.ts';
import { VoterCipher } from '../../adapters/tls/voter-cipher.ts';
import type {
  DesiredMessage,
  DownMessage,
  Hello,
  UpMessage,
} from '../../core/model/messages/messages.ts';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import { storedPlainSpecSchema } from '../../core/model/spec/stored-spec.ts';
import { summary } from '../../core/orchestrator/testing/site.ts';
import { silentLogger } from '../../ports/logger.ts';
import type { DownlinkListener, UplinkListener } from '../../ports/uplink.ts';
import { resealMessage } from './sealed-texts.ts';
import { SealingDownlink } from './sealing-downlink.ts';
import { SealingUplink } from './sealing-uplink.ts';
import { SecretOpener } from './secret-opener.ts';

const USED = { name: 'db', onChange: 'restart', isImageLogin: false, digest: 'd' } as const;
const SPEC = serviceSpecSchema.parse({ runtime: 'process', command: ['web'] });
const HELLO: Hello = {
  type: 'hello',
  protocol: 1,
  session: 's',
  kind: 'node',
  software: 'test',
  epoch: '',
  version: 0,
  summary: summary('n1'),
  instances: [],
};

const sealer = new ChildSealer();
let cipher: VoterCipher;
let [nodeKey, otherKey] = ['', ''];
beforeAll(async () => {
  cipher = new VoterCipher(await makeKey());
  [nodeKey, otherKey] = [await makeKey(), await makeKey()];
});

function desired(texts: string[], count = 1): DesiredMessage {
  const spec = { ...SPEC, sealed: { used: [USED], texts } };
  const set = Array.from({ length: count }, (_, n) => ({ id: `web-${n}`, service: 'web', spec }));
  return {
    type: 'desired',
    session: 's',
    epoch: 'e',
    from: 0,
    to: 1,
    more: false,
    set,
    unset: [],
    heartbeatMs: 1_000,
  };
}

const sealed = (values: object) => cipher.seal(JSON.stringify([values]));

let sent: DownMessage[];
let disconnected: string[];
let children: DownlinkListener;
let seals: number;
let isVoter: boolean;
let downlink: SealingDownlink;
beforeEach(async () => {
  [sent, disconnected, seals, isVoter] = [[], [], 0, true];
  downlink = new SealingDownlink({
    downlink: {
      open: async (listener) => {
        children = listener;
      },
      send: (_child, message) => sent.push(message),
      disconnect: (child) => disconnected.push(child),
      close: async () => undefined,
    },
    logger: silentLogger,
    cipher: () => (isVoter ? cipher : null),
    createSeal: (_child, publicKey) => {
      const seal = sealer.createSeal(publicKey, keyFingerprint(nodeKey));
      return (text) => {
        seals += 1;
        return seal(text);
      };
    },
  });
  await downlink.open({ received: () => undefined, closed: () => undefined });
});

const sayHello = (keyPem: string) =>
  children.received('n1', { ...HELLO, publicKey: publicKeyOf(keyPem) });

function openerOn(keyPem: string) {
  const files = {
    write: () => ({ folders: [], changed: [] }),
    createFolder: () => '',
    keepOnly: () => undefined,
    remove: () => undefined,
  };
  const [message] = sent;
  const assignment = message?.type === 'desired' ? message.set[0] : undefined;
  const opener = new SecretOpener({ open: (text) => openText(keyPem, text), files });
  return { opener, assignment: assignment ?? expect.fail('an assignment') };
}

function openOn(keyPem: string) {
  const { opener, assignment } = openerOn(keyPem);
  const spec = storedPlainSpecSchema.parse(assignment.spec);
  return opener.open({ ...assignment, spec })?.env;
}

function valuesOn(keyPem: string) {
  const { opener, assignment } = openerOn(keyPem);
  return opener.valuesOf([assignment]);
}

test('a child alone can open its secrets, which are sealed once for all of its instances', () => {
  sayHello(nodeKey);
  downlink.send('n1', desired([sealed({ PASSWORD: 'tiger' })], 100));
  expect(JSON.stringify(sent)).not.toContain('tiger');
  expect(openOn(nodeKey)).toEqual({ PASSWORD: 'tiger' });
  expect(() => openOn(otherKey)).toThrow('sealed for a different node key');
  expect([valuesOn(nodeKey), valuesOn(otherKey)]).toEqual([['tiger'], null]);
  expect(seals).toBe(1);
});

test('a member alone can open the key for gossip, which all voters derive', () => {
  sayHello(nodeKey);
  downlink.send('n1', { ...desired([]), gossip: { keyNumber: 3, members: [] } });
  const [message] = sent;
  const text = (message?.type === 'desired' && message.gossip?.sealedKey) || '';
  expect(openText(nodeKey, text)).toBe(cipher.gossipKey(3));
  expect(() => openText(otherKey, text)).toThrow();
  expect(Buffer.from(cipher.gossipKey(3), 'base64')).toHaveLength(32);
  expect(cipher.gossipKey(4)).not.toBe(cipher.gossipKey(3));
});

test('a message without secrets passes as it is', () => {
  const message = { ...desired([]), set: [{ id: 'web-1', service: 'web', spec: SPEC }] };
  downlink.send('n1', message);
  expect(sent[0]).toBe(message);
});

test.each([
  ['has announced another key', () => sayHello(otherKey), { PASSWORD: 'tiger' }],
  ['gets a secret of a lost authority', () => sayHello(nodeKey), null],
])('a child that %s gets the instance, and says why it cannot start', (_, connect, values) => {
  connect();
  downlink.send('n1', desired([values === null ? 'lost' : sealed(values)]));
  expect(() => openOn(nodeKey)).toThrow('could not deliver the secret db');
  expect(valuesOn(nodeKey)).toBeNull();
});

test('a new voter without the key ends the session instead of leaving out the secrets', () => {
  isVoter = false;
  sayHello(nodeKey);
  downlink.send('n1', desired([sealed({ PASSWORD: 'tiger' })]));
  expect([sent, disconnected]).toEqual([[], ['n1']]);
});

test('a cluster announces its key, and its log gets the secrets sealed to its voters', async () => {
  const said: UpMessage[] = [];
  const received: DownMessage[] = [];
  const reopened: string[] = [];
  let parent: UplinkListener = expect.any(Object);
  const own = new VoterCipher(otherKey);
  let holdsKey = true;
  const uplink = new SealingUplink(
    {
      open: (listener) => {
        parent = listener;
      },
      send: (message) => said.push(message),
      reopen: (reason) => reopened.push(reason),
      close: async () => undefined,
    },
    {
      publicKey: () => publicKeyOf(nodeKey),
      reseal: (message) =>
        holdsKey
          ? resealMessage(
              message,
              (text) => openText(nodeKey, text),
              (text) => own.seal(text),
              (error) => expect.fail(String(error)),
            )
          : null,
    },
  );
  uplink.open({
    opened: () => undefined,
    received: (message) => received.push(message),
    closed: () => undefined,
  });
  uplink.send(HELLO);
  expect(said).toEqual([{ ...HELLO, publicKey: publicKeyOf(nodeKey) }]);

  const fromParent = desired([
    sealer.createSeal(publicKeyOf(nodeKey), keyFingerprint(nodeKey))('[{"PASSWORD":"tiger"}]'),
  ]);
  parent.received(fromParent);
  const [message] = received;
  const texts = message?.type === 'desired' ? message.set[0]?.spec.sealed?.texts : undefined;
  expect(texts?.map((text) => own.open(text))).toEqual(['[{"PASSWORD":"tiger"}]']);

  holdsKey = false;
  parent.received(fromParent);
  expect([received.length, reopened.length]).toEqual([1, 1]);
});
