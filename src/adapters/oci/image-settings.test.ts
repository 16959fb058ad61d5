import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { assert } from '../../core/base/assert.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import { ContainerRoot } from './container-root.ts';
import { programOf } from './image-settings.ts';

it("reads an image's groups only up to the limit", () => {
  const folder = mkdtempSync(join(tmpdir(), 'tendril-accounts-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, 'etc'));
  const padding = '\n'.repeat(limits.imageAccounts - 1);
  writeFileSync(join(folder, 'etc/group'), `${padding}last:x:7:\nbeyond:x:8:\n`);
  const spec = serviceSpecSchema.parse({ runtime: 'container', image: 'till:1' });
  assert(spec.runtime === 'container', 'a container');
  const request = { assignment: { id: 'a-1', service: 'a', spec }, hostPorts: {}, address: '::1' };
  const userOf = (User: string) =>
    programOf(request, spec, { Cmd: ['till'], User }, new ContainerRoot(folder), 'a').user;
  expect(userOf('1:last').gid).toBe(7);
  expect(() => userOf('1:beyond')).toThrow('the image has no group beyond');
});
