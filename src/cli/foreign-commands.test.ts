import { afterAll, beforeAll, expect, it } from 'vitest';
import { CliRig } from './testing/cli-rig.ts';

let rig: CliRig;
beforeAll(async () => {
  rig = await CliRig.open();
});
afterAll(() => rig.close());

it.each([
  ['cordon n2', 'tendril node cordon NAME'],
  ['drain n2', 'tendril node drain NAME'],
  ['dran n2', 'tendril node drain NAME'],
  ['inspect web', 'tendril describe KIND NAME'],
  ['validate web.yaml', '--dry-run'],
  ['job run x', 'kind: Task'],
  ['node rm n2', 'tendril node remove NAME'],
  ['image rm till:1', 'tendril image delete IMAGE'],
  ['volume list', 'tendril get volumes'],
  ['cluster inspect garching', 'tendril describe cluster NAME'],
  ['context use-context hq', 'tendril context use NAME'],
  ['get cronjobs', 'tendril get tasks'],
  ['get svc --sort-by=.name', 'sort_by'],
  ['get svc -o jsonpath={.items}', '-o json with jq'],
  ['delete svc web --wait=false', '--no-wait'],
  ['exec web ls -l', 'tendril exec [options] <name> -- <command...>'],
  ['delete node n2', 'tendril node remove NAME'],
  ['delete pod/web-1', 'tendril restart SERVICE'],
])('%s is answered with: %s', async (words, answer) => {
  expect(await rig.run(words)).toMatchObject({ code: 2, stderr: expect.stringContaining(answer) });
  expect(rig.backend.submitted).toEqual([]);
});
