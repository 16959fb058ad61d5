import { describe, expect, it } from 'vitest';
import { checkProgram, taskSpecSchema } from '../../../features/tasks/core/task.ts';
import { missingContents, withContents } from '../../../services/reconcile/core/contents.ts';
import { serviceView } from '../../../services/reconcile/core/service-views.ts';
import { must } from '../../base/assert.ts';
import { TestOrchestrator } from '../../orchestrator/testing/site.ts';
import { tolerant } from '../compatibility.ts';
import { validate } from '../validation.ts';
import { serviceViewSchema } from '../views/views.ts';
import { API_VERSION, serviceSchema, serviceSpecSchema } from './service.ts';
import { readSpec, writeSpec } from './stored-spec.ts';
import { WITHOUT_BOOT_FILES } from './vm.ts';

function problemsOf(outcome: ReturnType<typeof validate>): readonly string[] {
  return outcome.ok ? [] : outcome.error.map(({ field, message }) => `${field}: ${message}`);
}

describe('the spec of a virtual machine', () => {
  it.each([
    [{}, /^spec.kernel: is missing; specify an artifact/],
    [{ kernel: 'a,file=/etc/shadow' }, /^spec.kernel: expected the name of an artifact/],
    [{ disk: './debian.qcow2' }, /^spec.disk: .* tendril artifact put NAME PATH/],
    [{ disk: 'a', initrd: 'b' }, /^spec.initrd: needs a kernel/],
    [{ disk: 'a', commandLine: 'quiet' }, /^spec.commandLine: needs a kernel/],
    [{ kernel: 'a', commandLine: 'x'.repeat(5_000) }, /^spec.commandLine: /],
    [{ kernel: 'a', ports: [{}] }, /^spec.ports\[0\].containerPort: is missing/],
    [{ kernel: 'a', resources: { memory: 128 } }, /^spec.resources.memory: .* at least 16Mi/],
    [{ kernel: 'a', artifacts: [{ name: 'b', path: 'kernel' }] }, /^spec.artifacts: runtime vm/],
  ])('refuses wrong fields, case %#', (fields, problem) => {
    const header = { apiVersion: API_VERSION, kind: 'Service', metadata: { name: 'web' } };
    const outcome = validate(serviceSchema, { ...header, spec: { runtime: 'vm', ...fields } });
    expect(problemsOf(outcome)).toEqual([expect.stringMatching(problem)]);
  });

  it('refuses the outputs of a task', () => {
    const task = { runtime: 'vm', kernel: 'a', outputs: [{ path: 'a', object: 'a' }] };
    expect(problemsOf(validate(taskSpecSchema.check(checkProgram), task))).toEqual([
      expect.stringMatching(/^outputs: runtime vm cannot share files/),
    ]);
  });

  it('reaches children with blobs in the place of names', () => {
    const spec = serviceSpecSchema.parse({ runtime: 'vm', kernel: 'linux', disk: 'site' });
    const blob = { sha256: 'a'.repeat(64), bytes: 1 };
    const state = {
      resource: (_: string, name: string) => ({ spec: { ...blob, folder: name === 'site' } }),
      resourcesOf: () => [],
    };
    expect(missingContents(state, spec, 'default')).toEqual([
      'a file for spec.disk in artifact site, which is a folder',
    ]);
    const sent = readSpec(writeSpec(withContents(state, spec, 'default')));
    expect(sent.blobs?.map(({ path }) => path)).toEqual(['kernel', 'disk']);
    expect(missingContents({ ...state, resource: () => undefined }, sent, 'default')).toEqual([]);
  });

  it('is readable in the services of a cluster, which has it from its parent', () => {
    const declared = serviceSpecSchema.parse({ runtime: 'vm', kernel: 'linux' });
    const blob = { sha256: 'a'.repeat(64), bytes: 1, folder: false };
    const spec = withContents(
      { resource: () => ({ spec: blob }), resourcesOf: () => [] },
      declared,
      'default',
    );
    const cluster = new TestOrchestrator();
    cluster.fromParent({ id: 'vm-1', service: 'vm', spec });
    const context = cluster.core.viewContext(cluster.nowMs);
    const view = serviceView(must(context.state.services.get('parent:vm'), 'vm-1'), context);
    const read = (sent: unknown) => validate(tolerant(serviceViewSchema), sent);
    expect(read(view)).toMatchObject({ value: { spec: { kernel: 'linux' } } });
    expect(problemsOf(read({ ...view, spec: { ...spec, ...WITHOUT_BOOT_FILES } }))).toEqual([]);
  });
});

it('a task with an unknown runtime gets the list of runtimes', () => {
  expect(problemsOf(validate(taskSpecSchema, { runtime: 'qemu' }))).toEqual([
    expect.stringMatching(/^runtime: runtime must be one of .*vm/),
  ]);
});
