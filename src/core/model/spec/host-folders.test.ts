import { expect, test } from 'vitest';
import { validate } from '../validation.ts';
import { API_VERSION, serviceSchema } from './service.ts';
import { hasState } from './volume.ts';

const parse = (spec: object) =>
  validate(serviceSchema, {
    apiVersion: API_VERSION,
    kind: 'Service',
    metadata: { name: 'db' },
    spec,
  });
const container = (source: string, readOnly = false) => ({
  runtime: 'container',
  image: 'db',
  mounts: [{ source, target: '/data', ...(readOnly && { readOnly }) }],
});

function isStateful(spec: object): boolean {
  const parsed = parse(spec);
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.error));
  return hasState(parsed.value.spec);
}

test.each([
  ...['/srv/db', '/etc/pihole', '/var/log/shop', '/usr/share/hassio', '/run/media/usb'],
  ...['/running', '/devices', '/library', '/var/lib/docker/volumes/db/_data', '/opt/app.db'],
])('%s is state unless it is read-only', (source) => {
  expect(isStateful(container(source))).toBe(true);
  expect(isStateful({ variants: [container(source)] })).toBe(true);
  expect(isStateful(container(source, true))).toBe(false);
});

test.each([
  ...['/var/run/docker.sock', '/srv/app/api.sock', '/run/dbus', '/dev/bus/usb', '/sys', '/proc'],
  ...['/etc/localtime', '/etc/timezone', '/lib/modules', '/', '/var/log'],
])('%s is not state', (source) => {
  expect(isStateful(container(source))).toBe(false);
});

test.each([{ strategy: 'canary' }, { order: 'start-first' }])(
  'the update %o is refused with a writable host folder',
  (update) => {
    const refusal = { error: [{ message: expect.stringContaining('host folders') }] };
    expect(parse({ ...container('/srv/db'), update })).toMatchObject(refusal);
    expect(parse({ variants: [container('/srv/db')], update })).toMatchObject(refusal);
    expect(parse({ ...container('/etc/localtime'), update }).ok).toBe(true);
  },
);
