import { describe, expect, test } from 'vitest';
import { findEffects } from '../../../changes/core/effects.ts';
import { must } from '../../base/assert.ts';
import type { ClientRequest } from '../../model/requests.ts';
import { readSpec, writeSpec } from '../../model/spec/stored-spec.ts';
import { apply } from '../../orchestrator/state/apply.ts';
import { TestOrchestrator, web } from '../../orchestrator/testing/site.ts';

function config(data: Record<string, string>): ClientRequest {
  return { type: 'applyResource', kind: 'Config', name: 'settings', labels: {}, spec: { data } };
}

function using(use: Record<string, unknown> = {}): ClientRequest {
  return web({ replicas: 1, env: { OWN: '1' }, configs: [{ name: 'settings', ...use }] });
}

function running(use: Record<string, unknown> = {}): TestOrchestrator {
  const site = new TestOrchestrator();
  site.node('n1');
  site.request(config({ LEVEL: 'info', OWN: '2', 'app.conf': 'a' }));
  site.request(using(use));
  site.converge('n1');
  return site;
}

const specOn = (site: TestOrchestrator, id: string) => site.told.get('n1')?.get(id)?.spec;

/** What a preview says about the instances of `web` if the config gets this data. */
function actionsOf(site: ReturnType<typeof running>, data: Record<string, string>) {
  const { state } = site.core.fork(0, {})();
  apply(state, { atMs: 0, command: { type: 'request', request: config(data) } });
  const present = must(site.core.state.services.get('web'), 'web');
  const current = site.core.state
    .instancesOf('web')
    .filter((one) => one.generation === present.generation);
  return findEffects(site.core.state, state, must(state.services.get('web'), 'web'), null)
    .filter(({ instance }) => current.some(({ id }) => id === instance))
    .map(({ action }) => action);
}

describe('a config', () => {
  test('reaches a service as environment variables, where the own ones win', () => {
    expect(specOn(running(), 'web-1')).toMatchObject({
      env: { LEVEL: 'info', OWN: '1' },
      configs: [],
      files: [],
    });
  });

  test('reaches it as files in a folder', () => {
    const files = specOn(running({ folder: 'conf' }), 'web-1')?.files;
    expect(files?.map(({ path, text }) => [path, text])).toEqual([
      ['conf/LEVEL', 'info'],
      ['conf/OWN', '2'],
      ['conf/app.conf', 'a'],
    ]);
  });

  test('replaces instances when it changes, and the old one keeps the old contents', () => {
    const site = running();
    site.request(config({ LEVEL: 'debug' }));
    expect(specOn(site, 'web-1')?.env.LEVEL).toBe('info');
    expect(specOn(site, 'web-2')?.env.LEVEL).toBe('debug');
  });

  test.each(['signal', 'none'])(
    'changes the files of a running instance: onChange %s',
    (onChange) => {
      const site = running({ folder: 'conf', onChange });
      site.request(config({ LEVEL: 'debug' }));
      expect(site.states()).toEqual({ 'web-1': 'RUNNING' });
      expect(specOn(site, 'web-1')?.files).toEqual([
        { path: 'conf/LEVEL', text: 'debug', onChange },
      ]);
    },
  );

  test.each([
    [[{}], 'restart'],
    [[{ folder: 'conf' }], 'restart'],
    [[{ folder: 'conf', onChange: 'signal' }], 'signal'],
    [[{ folder: 'conf', onChange: 'none' }], 'rewrite'],
    [[{ folder: 'conf', onChange: 'none' }, {}], 'restart'],
  ])('says before a change what it does to instances: used as %j, %s', (uses, action) => {
    const site = running();
    const configs = uses.map((use) => ({ name: 'settings', ...use }));
    site.request(web({ replicas: 1, configs }));
    expect(actionsOf(site, { LEVEL: 'debug', OWN: '2', 'app.conf': 'a' })).toEqual([action]);
    expect(actionsOf(site, { LEVEL: 'info', OWN: '2', 'app.conf': 'a' })).toEqual(['stay']);
  });

  test('that is also used as variables replaces nothing if only a file changes', () => {
    const site = running();
    const files = { name: 'settings', folder: 'conf', onChange: 'none' };
    site.request(web({ replicas: 1, configs: [{ name: 'settings' }, files] }));
    expect(actionsOf(site, { LEVEL: 'info', OWN: '2', 'app.conf': 'b' })).toEqual(['rewrite']);
  });

  test('changes nothing when it is applied again, and nothing for a service that is', () => {
    const site = running();
    expect(site.request(config({ 'app.conf': 'a', OWN: '2', LEVEL: 'info' }))).toMatchObject({
      value: { effect: 'unchanged' },
    });
    expect(site.request(using())).toMatchObject({ value: { effect: 'unchanged' } });
  });

  test('that a service uses cannot be deleted, and one that is not there cannot be used', () => {
    const site = running();
    const deletion = { type: 'deleteResource', kind: 'Config', name: 'settings' } as const;
    expect(site.request(deletion)).toMatchObject({
      error: { code: 'conflict', what: expect.stringContaining('web') },
    });
    site.request({ type: 'deleteService', name: 'web' });
    site.converge('n1');
    expect(site.request(deletion)).toMatchObject({ value: { effect: 'deleted' } });
    expect(site.request(using())).toMatchObject({
      error: { code: 'conflict', what: expect.stringContaining('settings') },
    });
  });

  test('is shown anew when it changes, and when the services that use it change', () => {
    const { state } = running().core;
    const changed = (request: ClientRequest) => [
      ...apply(state, { atMs: 0, command: { type: 'request', request } }).changedResources,
    ];
    expect(changed(config({ LEVEL: 'debug' }))).toEqual(['Config/settings']);
    expect(changed(config({ LEVEL: 'debug' }))).toEqual([]);
    expect(changed(web({ replicas: 1 }))).toEqual(['Config/settings']);
    expect(changed(using())).toEqual(['Config/settings']);
    expect(changed({ type: 'deleteService', name: 'web' })).toEqual(['Config/settings']);
    expect(changed({ type: 'deleteResource', kind: 'Config', name: 'settings' })).toEqual([
      'Config/settings',
    ]);
  });

  test('is there after a restart from a snapshot', () => {
    const site = running();
    const { state } = site.core;
    const restored = (
      state.constructor as typeof import('../../orchestrator/state/state.ts').OrchestratorState
    ).fromJSON(JSON.parse(JSON.stringify(state)), () => '');
    expect(restored.resource('Config', 'settings')).toEqual(state.resource('Config', 'settings'));
    expect(restored.services.get('web')).toEqual(state.services.get('web'));
  });
});

describe('a service with its configs', () => {
  const values = (count: number, text = 'x') =>
    Object.fromEntries(Array.from({ length: count }, (_, at) => [`K${at}`, text]));
  const inFolders = web({
    configs: Object.keys(values(16)).map((folder) => ({ name: 'settings', folder })),
  });

  test.each([
    ['characters in the variable K0', using(), values(1, 'x'.repeat(40_000))],
    ['256 variables', using(), values(256)],
    ['256 files', inFolders, values(17)],
    ['bytes', inFolders, values(1, '"'.repeat(100_000))],
    ['templates', inFolders, values(1, `\${node.name}`.repeat(300))],
  ])('is limited in %s, whichever of the two changes', (what, service, data) => {
    const refusal = { ok: false, error: { what: expect.stringContaining(what) } };
    const site = new TestOrchestrator();
    site.request(config(data));
    expect(site.request(service)).toMatchObject(refusal);
    site.request(config(values(1)));
    expect(site.request(service)).toMatchObject({ ok: true });
    expect(site.request(config(data))).toMatchObject(refusal);
  });

  test('stays readable beyond the limits of a manifest', () => {
    const spec = must(specOn(running(), 'web-1'), 'a spec');
    const env = { ...values(300), LONG: 'x'.repeat(300_000) };
    const files = Object.entries(env).map(([path, text]) => ({
      path,
      text,
      onChange: 'none' as const,
    }));
    expect(readSpec(writeSpec({ ...spec, env, files }))).toEqual({ ...spec, env, files });
  });
});
