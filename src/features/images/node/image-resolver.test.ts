import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { until } from '../../../../test/rig/until.ts';
import { systemClock } from '../../../adapters/system-clock/clock.ts';
import { sha256 } from '../../../drivers/sha256.ts';
import { cipher, Fleet } from '../../../services/values/core/testing/fleet.ts';
import { imageLimits } from '../core/limits.ts';
import { CredentialPrograms } from './credential-programs.ts';
import { type ImageQuery, ImageResolver } from './image-resolver.ts';
import { Registries } from './registry-client.ts';

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function createRoot(env: NodeJS.ProcessEnv = {}) {
  const fleet = new Fleet();
  const resolver = new ImageResolver({
    core: fleet.root.core,
    registries: new Registries(systemClock, {}),
    helpers: new CredentialPrograms(env),
    nodes: () => [],
    cipher: () => cipher,
  });
  /** Resolves the image and records it, as `apply` does. */
  const apply = async (name: string, fields: Partial<ImageQuery> = {}) => {
    const resolution = await resolver.resolve({ namespace: 'default', image: name, ...fields });
    if (resolution.image) fleet.root.request({ type: 'tagImage', image: resolution.image });
    return resolution;
  };
  return { apply, fleet, resolver };
}

function indexOf(release: string): string {
  const manifest = {
    mediaType: 'application/vnd.oci.image.manifest.v1+json',
    digest: `sha256:${sha256(release)}`,
    size: 1,
    platform: { os: 'linux', architecture: 'amd64' },
  };
  return JSON.stringify({ schemaVersion: 2, manifests: [manifest] });
}

const digestOf = (release: string) => `sha256:${sha256(indexOf(release))}`;

it('looks up a limited number of images at a time for each namespace', async () => {
  const held: ServerResponse[] = [];
  let isHolding = true;
  const host = await serve(({ url }, response) => {
    if (isHolding && url?.includes('/evil/')) held.push(response);
    else response.writeHead(404).end();
  });
  const { resolver } = createRoot();
  const resolve = (namespace: string, tag: number) =>
    resolver.resolve({ namespace, image: `${host}/${namespace}:${tag}` }).catch(({ code }) => code);
  const results = Promise.all(Array.from({ length: 50 }, (_, tag) => resolve('evil', tag)));
  await until('the lookups wait', () => held.length >= imageLimits.registryLookups, 10_000);
  expect(await resolve('bank', 1)).toBe('image_not_found');
  expect(held).toHaveLength(imageLimits.registryLookups);
  isHolding = false;
  for (const response of held) response.writeHead(404).end();
  expect(await results).toEqual(Array(50).fill('image_not_found'));
});

it('confirms an unchanged tag with HEAD, and computes the digest of anything else', async () => {
  let [release, claimed, headStatus] = ['one', digestOf('one'), 200];
  const methods: unknown[] = [];
  const host = await serve(({ method }, response) => {
    methods.push(method);
    response.writeHead(method === 'HEAD' ? headStatus : 200, { 'docker-content-digest': claimed });
    response.end(indexOf(release));
  });
  const { apply } = createRoot();
  const follow = async (namespace = 'default') => {
    const { image } = await apply(`${host}/till`, { namespace });
    return [image?.digest, image?.platforms.length, ...methods.splice(0)];
  };
  expect(await follow()).toEqual([digestOf('one'), 1, 'GET']);
  expect(await follow()).toEqual([digestOf('one'), 1, 'HEAD']);
  headStatus = 405;
  expect(await follow()).toEqual([digestOf('one'), 1, 'HEAD', 'GET']);
  [release, headStatus] = ['two', 200];
  // images/own-namespace-only: the header still names the image of the other namespace.
  expect(await follow('blog')).toEqual([digestOf('two'), 1, 'GET']);
  claimed = digestOf('forged');
  expect(await follow()).toEqual([digestOf('two'), 1, 'HEAD', 'GET']);
});

describe('a credential helper', () => {
  const PRINT_LOGIN = `printf '{"Username":"AWS","Secret":"%s"}' "$(cat password)"`;

  /** Like Amazon ECR: basic authentication with a password that expires. */
  async function start(grants: string) {
    const folder = mkdtempSync(join(tmpdir(), 'tendril-credentials-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const path = (name: string) => join(folder, name);
    const install = (script: string) => {
      const text = `#!/bin/sh\ncd ${folder}; echo "$* $(cat)" >>calls\n${script}`;
      writeFileSync(path('docker-credential-ecr'), text, { mode: 0o755 });
    };
    const rotate = (password: string) => writeFileSync(path('password'), password);
    const host = await serve(({ headers }, response) => {
      if (headers.authorization === `Basic ${btoa(`AWS:${readFileSync(path('password'))}`)}`)
        response.end(indexOf('one'));
      else response.writeHead(401, { 'www-authenticate': 'Basic realm="ecr"' }).end();
    });
    install(PRINT_LOGIN);
    rotate('morning');
    const env = {
      PATH: `${folder}:${process.env.PATH}`,
      TENDRIL_REGISTRY_HELPERS: grants.replaceAll('HOST', host),
    };
    const calls = () => readFileSync(path('calls'), 'utf8');
    return { ...createRoot(env), calls, env, host, install, rotate };
  }

  it('provides a new password once the old one has expired, even during a download', async () => {
    const { apply, calls, host, resolver, rotate } = await start('HOST=ecr');
    const client = resolver.connect({ namespace: 'default', image: `${host}/till:1` });
    await client.read('manifests', '1');
    rotate('evening');
    await client.read('manifests', '1');
    expect((await apply(`${host}/till:2`)).image?.digest).toBe(digestOf('one'));
    expect(calls()).toBe(`get ${host}\n`.repeat(3));
  });

  it('serves only what it is listed for (images/helper-needs-grant)', async () => {
    const { apply, env, host } = await start(
      'HOST/shop=ecr:shop, HOST/base/=ecr:*,HOST=ecr HOST=../ecr:blog HOST=ecr: HOST=absent:bank',
    );
    const outcomeOf = (namespace: string, name: string) =>
      apply(`${host}/${name}`, { namespace }).then(
        () => 'ok',
        ({ code }) => code,
      );
    expect(await outcomeOf('shop', 'shop/till:1')).toBe('ok');
    expect(await outcomeOf('default', 'any:1')).toBe('ok');
    expect(await outcomeOf('bank', 'base/debian:13')).toBe('ok');
    expect(await outcomeOf('shop', 'shopping/till:1')).toBe('image_refused');
    for (const name of ['shop/till:1', `shop/till@${digestOf('one')}`])
      expect(await outcomeOf('blog', name)).toBe('image_refused');
    const helpers = new CredentialPrograms(env);
    expect(helpers.find('default', `${host}0/any:1`)).toBeNull();
    expect(helpers.invalid).toEqual([`${host}=../ecr:blog`, `${host}=ecr:`]);
  });

  it('is asked for Docker Hub under the name that docker login uses', async () => {
    const { calls, env } = await start('docker.io=ecr');
    await new CredentialPrograms(env).find('default', 'postgres:16')?.read();
    expect(calls()).toBe('get https://index.docker.io/v1/\n');
  });

  it('yields to an imageLogin, but not to one that the service has dropped', async () => {
    const { apply, fleet, host, resolver, rotate } = await start('HOST=ecr');
    fleet.apply('Secret', 'old', { data: { username: 'AWS', password: 'morning' } });
    const name = `${host}/till:1`;
    const { image } = await apply(name, { imageLogin: 'old' });
    rotate('evening');
    await expect(apply(`${host}/till:2`, { imageLogin: 'old' })).rejects.toThrow('its imageLogin');
    expect([image?.login, resolver.recallLogin(image, name)]).toEqual(['old', undefined]);
    expect((await apply(name)).image?.login).toBeUndefined();
  });

  it.each([
    ['exited with code 3', 'cat password; cat password >&2; exit 3'],
    ['printed no login', 'cat password'],
    ['is not in the PATH', null],
    ['did not finish in time', 'exec sleep 60'],
    ['failed (ERR_CHILD_PROCESS_STDIO_MAXBUFFER)', 'exec yes morning'],
  ])('that %s leaves the stored image in use, and its output unseen', async (problem, script) => {
    const { apply, env, host, install } = await start('HOST=ecr');
    await apply(`${host}/till`);
    if (script === null) env.PATH = '/nonexistent';
    else install(script);
    const real = { ...imageLimits };
    onTestFinished(() => void Object.assign(imageLimits, real));
    if (problem.includes('in time')) Object.assign(imageLimits, { credentialHelperMs: 50 });
    const { image, warning } = await apply(`${host}/till`);
    expect(image?.digest).toBe(digestOf('one'));
    expect(warning).toContain(`docker-credential-ecr ${problem}`);
    expect(warning).not.toContain('morning');
    await expect(apply(`${host}/till:2`)).rejects.toThrow(problem);
  });

  it('that has no login is named when the registry denies access', async () => {
    const { apply, host, install } = await start('HOST=ecr');
    install('echo credentials not found in native keychain; exit 1');
    await expect(apply(`${host}/till`)).rejects.toThrow('the login that docker-credential-ecr');
  });
});
