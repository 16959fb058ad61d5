import { afterAll, beforeAll, expect, it } from 'vitest';
import { nearest } from '../core/base/nearest.ts';
import { CliRig } from './testing/cli-rig.ts';
import {
  assignedServiceView,
  childView,
  decisionRecord,
  instanceView,
  serviceView,
} from './testing/views.ts';

let rig: CliRig;
beforeAll(async () => {
  rig = await CliRig.open();
  const { backend } = rig;
  for (const name of ['web', 'api']) backend.putService(serviceView({ name }));
  for (const id of ['fixed', 'till']) backend.putService(assignedServiceView(id));
  for (const application of ['blog', 'shop'])
    backend.putService(serviceView({ name: `${application}-db`, application }));
  backend.stageInstance(instanceView({ id: 'web-7' }));
  backend.stageChild(childView({ name: 'garching', kind: 'cluster' }));
  backend.stageChild(childView({ name: 'shop-12' }));
  backend.stageChild(childView({ name: 'garching/garching' }));
  const replaced = (number: number, replaces: string | null, instance: string) =>
    decisionRecord({ number, replaces, instance });
  backend.records.push(
    replaced(1, null, 'web-1'),
    replaced(2, 'web-1', 'web-4'),
    replaced(3, 'web-4', 'web-7'),
  );
  backend.records.push(replaced(4, null, 'web-2'));
});
afterAll(() => rig.close());

const kindOf = (what: string) => what.split(' ')[0];

it.each([
  ['logs web-1', 'instance web-1', 'web-1 was replaced by web-7'],
  ['describe instance web-2', 'instance web-2', 'web-2 no longer exists'],
  ['logs db', 'service db', 'did you mean blog-db or shop-db?'],
  ['logs ap', 'service ap', 'did you mean api?'],
  ['delete svc till-10', 'service till-10', 'did you mean till?'],
  ['logs fixd', 'service fixd', 'did you mean fixed?'],
  ['describe cluster shop-12', 'site shop-12', 'shop-12 is a node'],
  ['scale wbe 3', 'service wbe', 'did you mean web?'],
  [
    'get inst web',
    'instance web',
    'web is a service. List its instances: tendril get instances --service web',
  ],
  ['describe node shop-21', 'node shop-21', 'did you mean shop-12?'],
  ['describe cluster garchin', 'site garchin', 'did you mean garching?'],
])('%s', async (words, what, explanation) => {
  const { code, stderr } = await rig.run(words);
  expect(stderr).toBe(
    `error: Not found: ${what}\n  ${explanation}\n  hint: List them: tendril get ${kindOf(what)}s\n`,
  );
  expect(code).toBe(3);
});

it.each([
  ['logs database', 'service database'],
  ['describe node nope', 'node nope'],
  ['describe cluster nowhere', 'site nowhere'],
])('%s: no suggestion without a similar name', async (words, what) => {
  const { stderr } = await rig.run(words);
  expect(stderr).toBe(
    `error: Not found: ${what}\n  hint: List them: tendril get ${kindOf(what)}s\n`,
  );
});

it.each([
  ['gte', 'get'],
  ['cp', undefined],
  ['revert', undefined],
  ['server', undefined],
  ['describ', 'describe'],
])('nearest to %s is %s', (word, expected) => {
  expect(nearest(word, ['get', 'up', 'recover', 'describe', 'node'])).toBe(expected);
});
