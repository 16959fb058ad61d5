import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { eventually } from '../api/testing/api-rig.ts';
import { BUILT_IN_ROLES } from '../core/access/permissions.ts';
import { CliRig } from './testing/cli-rig.ts';
import { childView, instanceView, serviceView } from './testing/views.ts';

let rig: CliRig;
const { spec } = serviceView();
const onN1 = { child: 'n1', node: 'n1' };
beforeEach(async () => {
  rig = await CliRig.open();
  rig.backend.putChild('n1', 'node');
  rig.backend.stageChild(childView({ name: 'n1' }));
  await rig.backend.submit({ type: 'applyService', name: 'web', labels: {}, spec });
  rig.backend.putService(serviceView());
  rig.backend.stageInstance(instanceView(onN1));
});
afterEach(() => rig.close());

const watching = () => eventually(() => rig.backend.listeners > 0);

describe('delete', () => {
  it('returns when the service is gone', async () => {
    const run = rig.run('delete service web');
    await watching();
    rig.backend.dropInstance('web-1');
    rig.backend.dropService('web');
    expect(await run).toMatchObject({ code: 0, stdout: 'service/web deleted\n' });
  });

  it('does not wait for an offline site, and names it', async () => {
    rig.backend.stageInstance(instanceView({ id: 'web-2', child: 'ulm', awaitedChild: 'ulm' }));
    const run = rig.run('delete service web');
    await watching();
    rig.backend.dropInstance('web-1');
    expect(await run).toMatchObject({
      code: 0,
      stdout: 'service/web deleted\ninstance/web-2 will stop when ulm is back online\n',
    });
  });

  it('names an instance that its node cannot stop', async () => {
    rig.backend.stageChild(childView({ name: 'n1', state: 'silent' }));
    const { code, stderr } = await rig.run('delete service web --timeout 1ms');
    expect(code).toBe(6);
    expect(stderr).toContain(
      'web not deleted after 0.001 s\n  instance/web-1: cannot be stopped while n1 is offline\n',
    );
  });
});

describe('drain --wait', () => {
  it('returns when the node is empty', async () => {
    const run = rig.run('node drain n1 --wait');
    await watching();
    rig.backend.stageInstance(instanceView({ id: 'web-2', child: 'n2', replaces: 'web-1' }));
    rig.backend.dropInstance('web-1');
    rig.backend.stageChild(childView({ name: 'n1', instances: 0 }));
    expect(await run).toMatchObject({ code: 0, stdout: 'node/n1 draining\nnode/n1 drained\n' });
  });

  it('also waits for instances that the user does not see', async () => {
    const grants = [{ permissions: BUILT_IN_ROLES.provider, namespaces: null, level: 0 }];
    rig.backend.principals.set('provider', { name: 'provider', grants });
    const { code, stderr } = await rig.run('--token provider node drain n1 --wait --timeout 500ms');
    expect(code).toBe(6);
    expect(stderr).not.toContain('web');
  });

  it('waits for the instances that can leave, and then names the others', async () => {
    const bound = {
      db: { replicas: 'per-site' as const, volumes: [{ name: 'data', path: 'data' }] },
      pos: { placement: { ...spec.placement, node: 'n1' } },
    };
    for (const [name, fields] of Object.entries(bound)) {
      rig.backend.putService(serviceView({ name, spec: { ...spec, ...fields } }));
      rig.backend.stageInstance(instanceView({ ...onN1, id: `${name}-1`, service: name }));
    }
    const { code, stderr } = await rig.run('node drain n1 --wait', {
      onStderr: () => rig.backend.dropInstance('web-1'),
    });
    expect(code).toBe(4);
    expect(stderr).toMatch(/^waiting: /);
    expect(stderr.slice(stderr.indexOf('error:')).split('\n')).toEqual([
      'error: Conflict: instances cannot leave node n1',
      '  instance/db-1: cannot leave: n1 has its volumes; add --move-volumes',
      '  instance/pos-1: cannot leave: its service has placement.node: n1',
      '  hint: The drain continues. To cancel it: tendril node uncordon n1',
      '',
    ]);
  });

  it('says why a successor has no place', async () => {
    const waiting = { state: 'REQUESTED', child: null, reason: 'n2 is cordoned' } as const;
    rig.backend.stageInstance(instanceView({ ...waiting, id: 'web-2', replaces: 'web-1' }));
    const { code, stderr } = await rig.run('node drain n1 --wait --timeout 2s');
    expect(code).toBe(6);
    expect(stderr).toContain('after 2 s\n  instance/web-1: no other node fits: n2 is cordoned\n');
  });
});
