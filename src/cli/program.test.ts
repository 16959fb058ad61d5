import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { CliRig } from './testing/cli-rig.ts';
import {
  childView,
  eventView,
  instanceView,
  NOW_MS,
  serviceView,
  tokenView,
  waitingInstance,
} from './testing/views.ts';

let rig: CliRig;
beforeEach(async () => {
  rig = await CliRig.open();
});
afterEach(() => rig.close());

const web = `apiVersion: tendril/v1
kind: Service
metadata: {name: web, labels: {app: web}}
spec:
  runtime: process
  command: [serve]
`;

async function ok(words: string, options = {}): Promise<string> {
  const { code, stdout, stderr } = await rig.run(words, options);
  expect(stderr).toBe('');
  expect(code).toBe(0);
  return stdout;
}

describe('tables', () => {
  it('of services', async () => {
    rig.backend.putService(serviceView());
    rig.backend.putService(
      serviceView({
        name: 'api',
        phase: 'REQUESTED',
        running: 0,
        labels: {},
        reason: `no node has room: ${'x'.repeat(60)}`,
      }),
    );
    expect(await ok('get services')).toBe(
      [
        'NAME   STATE       READY   RUNTIME   AGE     REASON',
        'web    RUNNING     2/2     process   3h10m   -',
        `api    REQUESTED   0/2     process   3h10m   no node has room: ${'x'.repeat(60)}`,
        '',
      ].join('\n'),
    );
    expect(await ok('get svc web -o wide')).toBe(
      [
        'NAME   STATE     READY   RUNTIME   CPU    MEMORY   VERSION   LABELS    AGE     REASON',
        'web    RUNNING   2/2     process   250m   64Mi     3         app=web   3h10m   -',
        '',
      ].join('\n'),
    );
    expect(await ok('get svc -l app=web -o name')).toBe('service/web\n');
    expect(await ok('get svc web --no-headers')).toBe(
      'web   RUNNING   2/2   process   3h10m   -\n',
    );
  });

  it('of instances, with the labels of their services', async () => {
    rig.backend.putService(serviceView());
    rig.backend.stageInstance(instanceView());
    rig.backend.stageInstance(waitingInstance());
    rig.backend.stageInstance(instanceView({ id: 'other-1', service: 'other', node: 'n1' }));
    const reason = 'readiness: GET /health returned status 503';
    rig.backend.stageInstance(instanceView({ id: 'web-3', ready: false, endpoints: [], reason }));
    expect(await ok('get inst -l app=web')).toBe(
      [
        'NAME    STATE       SITE       NODE   ADDRESS          READY   RESTARTS   REASON',
        'web-1   RUNNING     garching   n2     10.0.0.5:31000   yes     0          -',
        'web-2   REQUESTED   -          -      -                -       0          no node has room: 2 lack cpu, 1 lacks the label site=north',
        `web-3   RUNNING     garching   n2     -                no      0          ${reason}`,
        '',
      ].join('\n'),
    );
    expect(await ok('get instances --service other -o name')).toBe('instance/other-1\n');
    expect(await ok('describe instance web-3')).toContain(
      `State:     RUNNING, not ready for 5m\nReason:    ${reason}\n`,
    );
  });

  it('of nodes, with a warning for missing ones', async () => {
    rig.backend.stageChild(childView());
    rig.backend.stageChild(
      childView({ name: 'n2', state: 'silent', summary: null, lastHeardMs: null }),
    );
    rig.backend.stageChild(childView({ name: 'garching', kind: 'cluster', state: 'lost' }));
    const { stdout, stderr, code } = await rig.run('node list');
    expect(stdout).toBe(
      [
        'NAME   STATE     CPU FREE   MEMORY FREE   LOAD   INSTANCES',
        'n1     ready     3.5/4      7.5Gi/8Gi     12%    2',
        'n2     offline   -          -             -      2',
        '',
      ].join('\n'),
    );
    expect(stderr).toBe('warning: the nodes of garching are not included: it is offline\n');
    expect(code).toBe(0);
    expect(await ok('get cl')).toContain('garching   lost    1       3.5/4');
    rig.backend.stageChild(childView({ name: 'n3', use: { cpu: 7, memory: 40, disk: 81 } }));
    expect(await ok('get no n3 -o wide')).toMatch(/ CPU\/MEMORY\/DISK USE\n.* 7%\/40%\/81%\n$/);
    expect(await ok('get cl -o wide')).toMatch(/ HEARTBEAT +AGE\n.* 2s +26h\n$/);
  });

  it.each(['node', 'cluster'] as const)('of %ss fit into 80 columns', async (kind) => {
    const { summary } = childView();
    const total = { cpuMilli: 128_000, memoryBytes: 128 * 2 ** 30, diskBytes: 0 };
    const free = { ...total, cpuMilli: 119_500, memoryBytes: 120 * 2 ** 30 };
    const name = 'x'.repeat(12);
    rig.backend.stageChild(
      childView({ name, kind, state: 'draining', summary: summary && { ...summary, total, free } }),
    );
    const lines = (await ok(`get ${kind}s`)).split('\n');
    expect(lines[1]).toContain('120Gi/128Gi');
    expect(Math.max(...lines.map((line) => line.length))).toBeLessThanOrEqual(80);
  });

  it('of tokens and events', async () => {
    rig.backend.stagedTokens.push(
      tokenView({ issuer: { token: 'old', users: [] } }),
      tokenView({
        id: 'old',
        issuer: null,
        role: 'admin',
        usesLeft: null,
        expiresAtMs: NOW_MS - 1,
      }),
    );
    expect(await ok('token list')).toBe(
      [
        'ID     ROLE     USER   ISSUER         USES LEFT   EXPIRES   LAST USED   FROM',
        'k3jq   worker   -      token old      1           in 59m    -           -',
        'old    admin    -      not recorded   any         expired   -           -',
        '',
      ].join('\n'),
    );
    rig.backend.stageEvent(eventView());
    rig.backend.stageEvent(eventView({ sequence: 2, level: 'warning', message: 'two\nlines' }));
    expect(await ok('events')).toBe(
      [
        'AGE   LEVEL     SUBJECT       MESSAGE',
        '42s   info      service/web   scaled to 2',
        '42s   warning   service/web   two lines',
        '',
      ].join('\n'),
    );
  });

  it('have colours only on a terminal, and no escape sequences of other machines', async () => {
    rig.backend.putService(serviceView({ reason: 'evil \u001b]0;title\u0007' }));
    expect(await ok('get svc', { terminal: true })).toContain('\u001b[32mRUNNING\u001b[39m');
    expect(await ok('get svc', { terminal: true, env: { NO_COLOR: '1' } })).not.toContain('\u001b');
    expect(await ok('get svc')).toContain('evil \u{fffd}]0;title\u{fffd}');
  });

  it('that are empty print a message to stderr', async () => {
    expect(await rig.run('get svc')).toEqual({
      code: 0,
      stdout: '',
      stderr: 'There are no services.\n',
    });
    expect((await rig.run('get topo')).stderr).toBe('There are no topologies.\n');
    expect(await ok('get svc -o json')).toBe('{\n  "items": []\n}\n');
  });

  it('of alerts point to the default alerts, which are not resources', async () => {
    expect((await rig.run('get alerts')).stderr).toBe(
      'There are no Alert resources.\nnote: to see all firing alerts, including the default ones: tendril status\n',
    );
    await ok('get alerts -o json');
  });
});

describe('documents', () => {
  it('of a service as YAML can be applied without changes', async () => {
    rig.backend.putService(serviceView());
    const yaml = await ok('get service web -o yaml');
    expect(yaml).toContain('    cpu: 250m\n    memory: 64Mi\n');
    expect(await ok('apply -f -', { stdin: yaml })).toBe('service/web unchanged\n');
    expect(await ok('diff -f -', { stdin: yaml })).toBe('');
  });

  it('as JSON are the answers of the API', async () => {
    rig.backend.putService(serviceView());
    expect(JSON.parse(await ok('get svc web -o json'))).toEqual(serviceView());
    expect(JSON.parse(await ok('get svc -o json'))).toEqual({ items: [serviceView()] });
    expect(JSON.parse(await ok('status -o json'))).toMatchObject({ name: 'root', level: 'root' });
  });
});

describe('changes', () => {
  it('apply creates and reports resources, and names the place of each error', async () => {
    await writeFile(join(rig.directory, 'web.yaml'), web);
    expect(await ok('apply -f web.yaml')).toBe('service/web created\n');
    expect(rig.backend.submitted).toMatchObject([
      { type: 'applyService', name: 'web', labels: { app: 'web' } },
    ]);
    expect(await ok('apply -f web.yaml --dry-run')).toBe('service/web created (dry run)\n');

    await writeFile(
      join(rig.directory, 'bad.yaml'),
      `${web}  resources: {memory: 64 parsecs}\n  replcas: 2\n`,
    );
    expect(await rig.run('apply -f web.yaml -f bad.yaml')).toEqual({
      code: 2,
      stdout: '',
      stderr: [
        'error: The manifest is not valid',
        '  bad.yaml:7:23: spec.resources.memory: "64 parsecs" is not an amount of memory such as 64Mi or 1G',
        '  bad.yaml:8:3: spec.replcas: unknown field; did you mean replicas?',
        '',
      ].join('\n'),
    });
    expect(rig.backend.submitted).toHaveLength(1);
  });

  it('apply names a refused resource and its file', async () => {
    const submit = rig.backend.submit.bind(rig.backend);
    rig.backend.submit = (request, key) =>
      request.type === 'applyService' && request.name === 'web'
        ? Promise.resolve({
            ok: false,
            error: {
              code: 'impossible',
              what: '',
              details: [{ field: 'spec.resources.cpu', message: 'no machine has 900 cores' }],
            },
          })
        : submit(request, key);
    await writeFile(
      join(rig.directory, 'all.yaml'),
      `${web.replace('name: web', 'name: api')}---\n${web}`,
    );
    expect(await rig.run('apply -f all.yaml')).toEqual({
      code: 4,
      stdout: '',
      stderr:
        'error: No known machine meets the requirements: service/web\n  all.yaml:8: web: spec.resources.cpu: no machine has 900 cores\n' +
        '  hint: Lower the resources in the manifest, or add a larger node.\n',
    });
  });

  it('apply splits resources into several requests', async () => {
    const script = 'x'.repeat(200_000);
    const documents = Array.from({ length: 5 }, (_, i) =>
      JSON.stringify({
        apiVersion: 'tendril/v1',
        kind: 'Service',
        metadata: { name: `s${i}` },
        spec: { runtime: 'python', script },
      }),
    );
    for (const [i, text] of documents.entries())
      await writeFile(join(rig.directory, `s${i}.json`), text);
    await writeFile(join(rig.directory, 's5.json'), (documents[0] ?? '').replace('s0', 's5'));
    expect(
      (await ok('apply -f s0.json,s1.json,s2.json,s3.json,s4.json,s5.json')).split('\n'),
    ).toHaveLength(7);
    expect(rig.backend.submitted).toHaveLength(6);
  });

  it.each([['ps -a', "error: unknown command 'ps'\n  hint: tendril get instances\n"]])(
    '%s suggests the right command',
    async (words, said) => {
      expect(await rig.run(words)).toMatchObject({
        code: 2,
        stdout: '',
        stderr: expect.stringContaining(said),
      });
    },
  );

  it('apply --wait returns when all instances run', async () => {
    const { spec } = serviceView();
    const briefly = serviceView({ spec: { ...spec, update: { ...spec.update, provenAfter: 50 } } });
    rig.backend.putService({ ...briefly, phase: 'REQUESTED', running: 0 });
    const run = rig.run('apply -f - --wait', { stdin: web });
    await until(() => rig.backend.listeners > 0);
    rig.backend.stageInstance(instanceView());
    rig.backend.stageInstance(instanceView({ id: 'web-2', sinceMs: NOW_MS }));
    rig.backend.putService({ ...briefly, phase: 'UPDATING', running: 2 });
    rig.backend.putService(briefly);
    expect(await run).toEqual({
      code: 0,
      stdout: 'service/web changed\nservice/web is running\n',
      stderr: '',
    });
  });

  it('apply --wait accepts instances that have run for long', async () => {
    rig.backend.putService(serviceView());
    rig.backend.stageInstance(instanceView());
    rig.backend.stageInstance(instanceView({ id: 'web-2' }));
    expect((await rig.run('apply -f - --wait --timeout 1h', { stdin: web })).code).toBe(0);
  });

  it('apply follows the updates that its config causes, and ignores concurrent updates', async () => {
    const updating = { revisedAtMs: 9, phase: 'UPDATING' } as const;
    for (const name of ['own', 'other']) rig.backend.putService(serviceView({ ...updating, name }));
    rig.backend.affected = [{ name: 'own', version: 1, revisedAtMs: 9, isRevised: true }];
    const stdin = 'apiVersion: tendril/v1\nkind: Config\nmetadata: {name: a}\nspec: {data: {A: b}}';
    const { stderr } = await rig.run('apply -f - --wait --timeout 1ms', { stdin });
    expect(stderr).toContain('Timed out: own not ready');
  });

  it('apply --wait warns of a used service that does not exist', async () => {
    const uses = ['web', 'dbb'].map((service) => ({ service, names: [], choose: 'any' as const }));
    rig.backend.putService(serviceView({ spec: { ...serviceView().spec, uses } }));
    for (const id of ['web-1', 'web-2']) rig.backend.stageInstance(instanceView({ id }));
    expect(await rig.run('apply -f - --wait', { stdin: web })).toMatchObject({
      code: 0,
      stderr: 'warning: web uses the service dbb, which does not exist\n',
    });
  });

  it('apply --wait does not accept instances that end at once', async () => {
    const one = { ...serviceView(), wanted: 1, running: 1 };
    rig.backend.putService({ ...one, phase: 'REQUESTED', running: 0 });
    const run = rig.run('apply -f - --wait', { stdin: web });
    await until(() => rig.backend.listeners > 0);
    const readyMs = performance.now();
    rig.backend.stageInstance(instanceView({ sinceMs: NOW_MS }));
    rig.backend.putService(one);
    expect((await run).code).toBe(0);
    expect(performance.now() - readyMs).toBeGreaterThan(1_900);
    expect(await rig.run('apply -f - --wait --timeout 1ms', { stdin: web })).toMatchObject({
      code: 6,
      stdout: 'service/web changed\n',
      stderr: expect.stringContaining(
        'web 1/1 ready, RUNNING, checking for 2 s that it does not crash',
      ),
    });
  });

  it('apply --wait reports the reasons at its timeout', async () => {
    rig.backend.putService(serviceView({ phase: 'REQUESTED', running: 1 }));
    rig.backend.stageInstance(waitingInstance());
    expect(await rig.run('apply -f - --wait --timeout 1ms', { stdin: web })).toEqual({
      code: 6,
      stdout: 'service/web changed\n',
      stderr: [
        'error: Timed out: web not ready after 0.001 s',
        '  service/web: web 1/2 ready, REQUESTED',
        '  instance/web-2: REQUESTED: no node has room: 2 lack cpu, 1 lacks the label site=north',
        '  instance/web-2: n1: needs 4 cores, 1.5 are free',
        '  instance/web-2: garching: no node has site=north',
        '  hint: The operation may still be in progress. Check with tendril describe, or raise --timeout.',
        '',
      ].join('\n'),
    });
  });

  it('apply --wait points to the output of a crashed program', async () => {
    rig.backend.putService(serviceView({ phase: 'FAILED', wanted: 1, running: 0 }));
    rig.backend.stageInstance(instanceView({ state: 'FAILED', reason: 'exited with code 1' }));
    const { code, stderr } = await rig.run('apply -f - --wait --timeout 50ms', { stdin: web });
    expect(stderr).toContain(
      '  instance/web-1: FAILED: exited with code 1\n  hint: See its output: tendril logs web\n',
    );
    expect(code).toBe(6);
  });

  it('diff shows differences with exit code 1', async () => {
    rig.backend.putService(
      serviceView({
        spec: {
          ...serviceView().spec,
          replicas: 1,
          ports: [],
          placement: { architecture: [], labels: {} },
        },
      }),
    );
    const { code, stdout } = await rig.run('diff -f -', {
      stdin: web
        .replace('[serve]', "[python3, '-m', http.server]")
        .replace('spec:', 'spec:\n  resources: {cpu: 500m, memory: 64Mi}'),
    });
    expect(code).toBe(1);
    expect(stdout).toContain('--- service/web (now)\n+++ service/web (declared)\n');
    expect(stdout).toContain('-    cpu: 250m\n+    cpu: 500m\n');
    const created = await rig.run('diff -f -', { stdin: web.replace('name: web', 'name: new') });
    expect(created).toMatchObject({ code: 1, stdout: expect.stringContaining('--- /dev/null\n') });
  });

  it('diff and the dry run name replaced instances, and ignore the order of env', async () => {
    const env = (names: string[]) => ({
      env: Object.fromEntries(names.map((name) => [name, '1'])),
    });
    rig.backend.putService(serviceView({ spec: { ...serviceView().spec, ...env(['A', 'B']) } }));
    rig.backend.stageInstance(instanceView());
    const yaml = await rig.run('get service web -o yaml');
    const reordered = yaml.stdout.replace(/( +)A: "1"\n +B: "1"/, '$1B: "1"\n$1A: "1"');
    expect(reordered).not.toBe(yaml.stdout);
    expect(await rig.run('diff -f -', { stdin: reordered })).toMatchObject({ code: 0, stdout: '' });
    const settings = reordered.replace(/stopGrace: .*/, 'stopGrace: 3s');
    const changed = await rig.run('diff -f -', { stdin: settings });
    expect(changed.stdout).toMatch(/\+ {2}stopGrace: 3s\n/);
    expect(changed.stdout).not.toContain('restarts');
    expect(changed.stdout).not.toMatch(/^[+-].*"1"/m);
    const version = await rig.run('apply --dry-run -f -', {
      stdin: settings.replace(/A: .1./, 'A: "2"'),
    });
    expect(version.stdout).toBe('service/web changed (dry run)\nweb restarts at root\n');
  });

  it('delete, scale, migrate, cordon, drain, remove, revoke', async () => {
    rig.backend.putService(serviceView());
    rig.backend.stageInstance(instanceView());
    rig.backend.stageChild(childView());
    rig.backend.stageChild(childView({ name: 'garching', kind: 'cluster' }));
    await rig.run('scale svc/web 5');
    await rig.run('migrate web-1 --to n1');
    await rig.run('migrate web-1 --to garching');
    await rig.run('migrate instance/web-1 --to garching/n2');
    await rig.run('migrate web-1');
    expect(await ok('node cordon n1')).toBe('node/n1 cordoned\n');
    expect(await ok('node uncordon n1')).toBe('node/n1 uncordoned\n');
    expect(await ok('cluster drain garching')).toBe('cluster/garching draining\n');
    await rig.run('node remove n1');
    await rig.run('delete service web --no-wait');
    await rig.run('token revoke k3jq');
    expect(rig.backend.submitted).toEqual([
      { type: 'scaleService', name: 'web', replicas: 5 },
      { type: 'migrateInstance', instance: 'web-1', node: 'n1' },
      { type: 'migrateInstance', instance: 'web-1', cluster: 'garching' },
      { type: 'migrateInstance', instance: 'web-1', cluster: 'garching', node: 'n2' },
      { type: 'migrateInstance', instance: 'web-1' },
      { type: 'cordonChild', child: 'n1', cordoned: true },
      { type: 'drainChild', child: 'n1', draining: false },
      { type: 'cordonChild', child: 'n1', cordoned: false },
      { type: 'drainChild', child: 'garching', draining: true },
      { type: 'removeChild', child: 'n1' },
      { type: 'deleteService', name: 'web' },
      { type: 'revokeToken', id: 'k3jq', by: expect.any(Object) },
    ]);
  });

  it('shows which service has volumes, and keeps them until they are deleted', async () => {
    const spec = { ...serviceView().spec, volumes: [{ name: 'data', path: 'data' }] };
    await rig.backend.submit({ type: 'applyService', name: 'web', labels: {}, spec });
    rig.backend.putService(serviceView({ spec }));
    rig.backend.stageInstance(instanceView({ child: 'n1', node: 'n1' }));
    rig.backend.stageChild(childView());
    const volume = { name: 'web/data', child: 'n1', instance: 'web-1', createdAtMs: NOW_MS };
    rig.backend.keptVolumes.push(volume);
    expect(await ok('get volumes')).toMatch(/^web\/data +n1 +web-1 +ok +- +none$/m);
    expect(await ok('node drain n1')).toBe(
      'node/n1 draining\ninstance/web-1 cannot leave: n1 has its volumes; add --move-volumes\n',
    );
    expect(await ok('delete service web --no-wait')).toBe(
      'service/web deleted\nits data was kept; to delete that too: tendril delete volume web/data\n',
    );
    expect(await ok('delete volume web/data')).toBe('volume/web/data deleted\n');
    expect((await rig.run('delete volume web/data')).stderr).toContain('volume web/data');
  });

  it('scale accepts the syntax of kubectl', async () => {
    rig.backend.putService(serviceView());
    await ok('scale web --replicas 5');
    expect(rig.backend.submitted).toMatchObject([
      { type: 'scaleService', name: 'web', replicas: 5 },
    ]);
  });

  it('token create --name points to site replace if the site has a box', async () => {
    rig.backend.stageChild(childView({ name: 'ulm', kind: 'cluster' }));
    const { code, stderr } = await rig.run('token create --role site --name ulm');
    expect([code, stderr]).toEqual([0, expect.stringContaining('site replace ulm')]);
  });

  it('token create --name binds the token to a site', async () => {
    await ok('token create --role site --name ulm');
    expect(rig.backend.submitted).toMatchObject([{ role: 'cluster', name: 'ulm' }]);
    rig.backend.stagedTokens.push(tokenView({ role: 'cluster', name: 'ulm' }));
    expect(await ok('token list')).toMatch(/ROLE +SITE .*\n.* site +ulm /);
  });

  it('token create prints only the token', async () => {
    expect(await ok('token create --role worker --ttl 1h --uses 1')).toBe('tdl1.text.tok1\n');
    expect(rig.backend.submitted).toMatchObject([{ type: 'createToken', role: 'worker', uses: 1 }]);
  });
});

describe('watches and logs', () => {
  it('get -w shows all entries, then changes, until Ctrl-C', async () => {
    rig.backend.putService(serviceView());
    const interrupt = new AbortController();
    const run = rig.run('get svc -w', {
      interrupted: interrupt.signal,
      onStdout: (soFar: string) => {
        const lines = soFar.split('\n').length - 1;
        if (lines === 2) rig.backend.putService(serviceView({ phase: 'UPDATING', running: 1 }));
        if (lines === 3) rig.backend.dropService('web');
        if (lines === 4) interrupt.abort();
      },
    });
    expect(await run).toEqual({
      code: 130,
      stdout: [
        'NAME   STATE     READY   RUNTIME   AGE     REASON',
        'web    RUNNING   2/2     process   3h10m   -',
        'web    UPDATING   1/2     process   3h10m   -',
        'web    GONE       1/2     process   3h10m   -',
        '',
      ].join('\n'),
      stderr: '',
    });
    await until(() => rig.backend.listeners === 0);
  });

  it('get -w continues after a restart of the orchestrator with the changes since', async () => {
    rig.backend.putService(serviceView());
    rig.backend.putService(serviceView({ name: 'gone' }));
    const interrupt = new AbortController();
    let printed = '';
    const run = rig.run('get svc -w -o name', {
      interrupted: interrupt.signal,
      onStdout: (soFar: string) => {
        printed = soFar;
      },
    });
    await until(() => printed.split('\n').length === 3);
    await rig.stop();
    rig.backend.stagedServices.delete('gone');
    rig.backend.stagedServices.set('new', serviceView({ name: 'new' }));
    await rig.start();
    await until(() => printed.includes('new'));
    interrupt.abort();
    const { code, stdout, stderr } = await run;
    expect({ code, stdout }).toEqual({
      code: 130,
      stdout: 'service/web\nservice/gone\nservice/new\n',
    });
    expect(stderr).toBe('warning: connection lost; retrying\n');
  });

  it('logs of an instance are passed on unchanged', async () => {
    rig.backend.putService(serviceView());
    rig.backend.stageInstance(instanceView());
    rig.backend.stageInstance(waitingInstance());
    rig.backend.logs.set('web-1', () => Readable.from(['one\ntw', 'o\nno end']));
    expect(await ok('logs web-1')).toBe('one\ntwo\nno end');
    rig.backend.logs.set('web-2', () => Readable.from([]));
    expect(await rig.run('logs web-2')).toEqual({
      code: 0,
      stdout: '',
      stderr: 'web-2 has no output yet.\n',
    });
  });
});

it('resolve shows the instance of a user', async () => {
  const place = { instance: 'web-2', address: '198.51.100.2', port: 8080 };
  const directory = { service: 'web', moves: [], measured: [], startsOnDemand: false };
  rig.backend.directories.set('web', { ...directory, destinations: [place] });
  expect(await ok('resolve web --for 203.0.113.7')).toBe(
    [
      'INSTANCE   ADDRESS        PORT   WHY',
      'web-2      198.51.100.2   8080   the first, for 203.0.113.7',
      '',
    ].join('\n'),
  );
  expect(JSON.parse(await ok('resolve web --for 203.0.113.7 -o json'))).toMatchObject(place);
  expect((await rig.run('resolve web')).stderr).toContain("'--for <address>' not specified");
});

async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setImmediate(resolve));
}
