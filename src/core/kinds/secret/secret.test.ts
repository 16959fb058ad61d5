import { describe, expect, test } from 'vitest';
import type { ClientRequest } from '../../model/requests.ts';
import { contentsOf, type SecretCipher, type SecretValues } from '../../model/spec/secrets.ts';
import { serviceSchema } from '../../model/spec/service.ts';
import { changeOf } from '../../model/spec/spec-change.ts';
import { TestOrchestrator, web } from '../../orchestrator/testing/site.ts';
import { secretKind } from './kind.ts';
import { secretSpecSchema } from './schema.ts';

let seals = 0;
/** Each seal has another text, as with a real key. */
const cipher: SecretCipher = {
  seal: (text) => `${++seals}:${[...text].reverse().join('')}`,
  open: (sealed) => [...sealed.slice(sealed.indexOf(':') + 1)].reverse().join(''),
  digest: (text) => `#${[...text].reduce((sum, one) => (sum * 31 + one.charCodeAt(0)) % 1e9, 7)}`,
};

const sealed = (data: SecretValues, name = 'db') =>
  secretKind.seal?.({ name, labels: {}, spec: { data } }, cipher) ?? expect.fail('sealed');
const secret = (data: SecretValues, name = 'db'): ClientRequest =>
  secretKind.applyRequest(sealed(data, name));

const using = (use: Record<string, unknown> = {}): ClientRequest =>
  web({ replicas: 1, env: { OWN: '1' }, secrets: [{ name: 'db', ...use }] });

function running(use: Record<string, unknown> = {}): TestOrchestrator {
  const site = new TestOrchestrator();
  site.node('n1');
  site.request(secret({ PASSWORD: 'tiger', OWN: '2', 'key.pem': 'k' }));
  site.request(using(use));
  site.converge('n1');
  return site;
}

const specOn = (site: TestOrchestrator, id: string) => site.told.get('n1')?.get(id)?.spec;
function contentsOn(site: TestOrchestrator, id: string) {
  const { used = [], texts = [] } = specOn(site, id)?.sealed ?? {};
  return contentsOf(
    used,
    texts.flatMap((text) => JSON.parse(cipher.open(text))),
  );
}

describe('a secret', () => {
  test('reaches a service as environment variables, sealed', () => {
    const site = running();
    expect(contentsOn(site, 'web-1')).toEqual({
      env: { PASSWORD: 'tiger', OWN: '2' },
      files: [],
      imageLogin: null,
    });
    expect(specOn(site, 'web-1')).toMatchObject({ env: { OWN: '1' }, secrets: [] });
  });

  test('reaches it as files in a folder', () => {
    const { env, files } = contentsOn(running({ folder: 'conf' }), 'web-1');
    expect(env).toEqual({});
    expect(files.map(({ path, text }) => [path, text])).toEqual([
      ['conf/PASSWORD', 'tiger'],
      ['conf/OWN', '2'],
      ['conf/key.pem', 'k'],
    ]);
  });

  test('wins over a config with the same variable', () => {
    const site = running();
    const data = { PASSWORD: 'from the config', LEVEL: 'info' };
    site.request({
      type: 'applyResource',
      kind: 'Config',
      name: 'settings',
      labels: {},
      spec: { data },
    });
    site.request(web({ replicas: 1, configs: [{ name: 'settings' }], secrets: [{ name: 'db' }] }));
    expect(specOn(site, 'web-2')?.env).toEqual({ LEVEL: 'info' });
  });

  test('replaces instances when it changes, and the old one keeps the old values', () => {
    const site = running();
    site.request(secret({ PASSWORD: 'lion' }));
    expect(contentsOn(site, 'web-1').env.PASSWORD).toBe('tiger');
    expect(contentsOn(site, 'web-2').env.PASSWORD).toBe('lion');
  });

  test.each(['signal', 'none'])('changes the files of a running instance: %s', (onChange) => {
    const site = running({ folder: 'conf', onChange });
    site.request(secret({ PASSWORD: 'lion' }));
    expect(site.states()).toEqual({ 'web-1': 'RUNNING' });
    expect(contentsOn(site, 'web-1').files).toEqual([
      { path: 'conf/PASSWORD', text: 'lion', onChange },
    ]);
  });

  test('changes nothing when it is applied again, although it is sealed anew', () => {
    const site = running();
    const before = site.saidToChildren.length;
    expect(site.request(secret({ 'key.pem': 'k', OWN: '2', PASSWORD: 'tiger' }))).toMatchObject({
      value: { effect: 'unchanged' },
    });
    expect(site.saidToChildren).toHaveLength(before);
  });

  test('that has only another text is no change for an instance', () => {
    const spec = specOn(running({ folder: 'conf' }), 'web-1') ?? expect.fail('a spec');
    const { used = [] } = spec.sealed ?? {};
    expect(changeOf(spec, { ...spec, sealed: { used, texts: ['sealed anew'] } })).toBe('none');
  });

  test('that a service uses cannot be deleted, and one that is not there cannot be used', () => {
    const site = running();
    const deletion = { type: 'deleteResource', kind: 'Secret', name: 'db' } as const;
    expect(site.request(deletion)).toMatchObject({
      error: { code: 'conflict', what: 'secret db is used by web' },
    });
    site.request({ type: 'deleteService', name: 'web' });
    site.converge('n1');
    expect(site.request(deletion)).toMatchObject({ value: { effect: 'deleted' } });
    expect(site.request(using())).toMatchObject({
      error: { code: 'conflict', what: expect.stringContaining('secret db') },
    });
  });

  test('is the login for an image if it has a name and a password', () => {
    const site = running();
    const container = { runtime: 'container', image: 'x', command: undefined, imageLogin: 'db' };
    expect(site.request(web(container))).toMatchObject({
      error: { what: expect.stringContaining('username and password in secret db') },
    });
    site.request(secret({ username: 'ada', password: 'tiger' }, 'hub'));
    site.hello('n1', [], {}, ['process', 'container']);
    site.request(web({ ...container, imageLogin: 'hub', replicas: 1 }));
    expect(contentsOn(site, 'web-2').imageLogin).toMatchObject({
      username: 'ada',
      password: 'tiger',
    });
    const before = specOn(site, 'web-2') ?? expect.fail('a spec');
    site.converge('n1');
    site.request(secret({ username: 'ada', password: 'lion' }, 'hub'));
    expect(contentsOn(site, 'web-2').imageLogin).toMatchObject({ password: 'lion' });
    expect(changeOf(before, specOn(site, 'web-2') ?? before)).toBe('settings');
  });
});

describe('the view of a secret', () => {
  const context = (site: TestOrchestrator) => site.core.viewContext(0);

  test('has the names of the values only', () => {
    const view = secretKind.view('db', context(running()));
    expect(view).toMatchObject({
      usedBy: ['web'],
      spec: { data: { PASSWORD: null, OWN: null, 'key.pem': null } },
    });
    expect(secretKind.viewSchema.safeParse(view).success).toBe(true);
    expect(JSON.stringify(view)).not.toMatch(/tiger|regit|#/);
  });

  test('is no manifest: the error says what to do', () => {
    expect(secretSpecSchema.safeParse({ data: { PASSWORD: null } }).error?.issues).toMatchObject([
      { path: ['data', 'PASSWORD'], message: expect.stringContaining('add the value') },
    ]);
  });

  test('of a change names the values that would change', () => {
    const site = running();
    const change = sealed({ PASSWORD: 'lion', 'key.pem': 'k', MORE: '' });
    expect(secretKind.preview?.(change, context(site))).toEqual({
      data: { PASSWORD: 'a new value', 'key.pem': null, MORE: 'a new value' },
    });
  });
});

test.each([
  [{ PIN: 1234 }, 'put the value in quotes'],
  [{ PIN: '12\u000034' }, 'NUL'],
  [{ PIN: '1234'.repeat(2 ** 14 + 1) }, 'at most 65536 characters'],
  [{}, 'expected 1 to 256 values'],
])('an error about a value does not contain it: %#', (data, message) => {
  const issues = JSON.stringify(secretSpecSchema.safeParse({ data }).error?.issues);
  expect(issues).toContain(message);
  expect(issues).not.toContain('1234');
});

test.each([
  [{ secrets: [{ name: 'a', folder: 'conf' }] }, true],
  [
    {
      secrets: [
        { name: 'a', folder: 'conf' },
        { name: 'b', folder: './conf/' },
      ],
    },
    true,
  ],
  [{ secrets: [{ name: 'a', folder: 'conf' }], configs: [{ name: 'b', folder: 'conf' }] }, false],
  [{ secrets: [{ name: 'a', folder: 'conf/a' }], configs: [{ name: 'b', folder: 'conf' }] }, true],
  [{ secrets: [{ name: 'a', folder: 'c' }], files: [{ path: 'c/d/e', text: '' }] }, false],
  [
    {
      secrets: [
        { name: 'a', folder: 'c' },
        { name: 'b', folder: 'c/d' },
      ],
    },
    false,
  ],
  [{ secrets: [{ name: 'a', folder: '.' }] }, false],
  [{ secrets: [{ name: 'a', onChange: 'signal' }] }, false],
])('a secret has a folder of its own: %j', (spec, isValid) => {
  const manifest = {
    apiVersion: 'tendril/v1',
    kind: 'Service',
    metadata: { name: 'web' },
    spec: { runtime: 'process', command: ['web'], ...spec },
  };
  expect(serviceSchema.safeParse(manifest).success).toBe(isValid);
});
