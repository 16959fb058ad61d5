/** CPU, memory and devices. A reservation takes capacity on the node, while a limit does not. */
import type { ManifestDraft } from './draft.ts';
import type { ComposeField } from './field.ts';

/** The period of the kernel's CPU quota, unless `cpu_period` sets another. */
const CPU_PERIOD_US = 100_000;

export function convertResources(draft: ManifestDraft): void {
  const service = draft.field;
  const resources = service.at('deploy', 'resources');
  const [limits, reserved] = [resources.at('limits'), resources.at('reservations')];
  const set = (path: string, field: ComposeField, read: 'bytes' | 'number' | 'word', unset?: 0) =>
    draft.set(`resources.${path}`, field[read]() || unset, field);
  set('cpu', reserved.at('cpus'), 'number', 0);
  set('memory', reserved.at('memory').or(service.at('mem_reservation')), 'bytes', 0);
  // A limit of 0 is no limit. Without one, the reservation would also be the limit.
  set('limits.cpu', limits.at('cpus').or(service.at('cpus')).or(readQuota(service)), 'number', 0);
  set('limits.memory', limits.at('memory').or(service.at('mem_limit')), 'bytes', 0);
  set('limits.memorySwap', service.at('memswap_limit'), 'bytes');
  set('limits.pids', limits.at('pids').or(service.at('pids_limit')), 'number');
  set('limits.cpuset', service.at('cpuset'), 'word');
  set('limits.cpuShares', service.at('cpu_shares'), 'number');
  for (const request of service.at('gpus').items()) reserveGpus(draft, request);
  for (const request of reserved.at('devices').items()) reserveGpus(draft, request);
  for (const item of reserved.at('generic_resources').items()) {
    const spec = item.at('discrete_resource_spec');
    reserve(
      draft,
      spec.at('kind').word()?.toLowerCase() ?? '',
      spec.at('value').number() ?? 1,
      item,
    );
  }
  for (const device of service.at('devices').items()) convertDevice(draft, device);
}

/** Converts `cpu_quota` and `cpu_period` to cores. */
function readQuota(service: ComposeField): ComposeField {
  const [quota, period] = [service.at('cpu_quota'), service.at('cpu_period')];
  const quotaUs = quota.number() ?? 0;
  if (quotaUs > 0) return quota.with((quotaUs / (period.number() || CPU_PERIOD_US)).toFixed(3));
  if (period.isSet) period.note('has no effect without cpu_quota');
  return quota.with(null);
}

function reserve(draft: ManifestDraft, kind: string, count: number, from: ComposeField): void {
  const path = ['resources', 'devices', kind];
  if (count > 0) draft.set(path, Number(draft.get(path) ?? 0) + count, from);
}

const GPU_CAPABILITIES = ['gpu', 'nvidia', 'compute', 'utility', 'video', 'graphics', 'display'];

function reserveGpus(draft: ManifestDraft, request: ComposeField): void {
  const capabilities = request.at('capabilities');
  const other = capabilities.words()?.find((name) => !GPU_CAPABILITIES.includes(name));
  const kind = other ?? 'gpu';
  const [count, ids] = [request.at('count'), request.at('device_ids')];
  const isAll = !ids.isSet && ['all', '-1'].includes(count.word() ?? 'all');
  if (isAll) request.note(`reserves one ${kind} for this service alone; set count to get more`);
  if (ids.isSet) ids.note(`the node chooses which ${kind} the service gets`);
  reserve(draft, kind, isAll ? 1 : (ids.words()?.length ?? count.number() ?? 0), request);
}

function convertDevice(draft: ManifestDraft, device: ComposeField): void {
  const source = device.at('source').word();
  // A name of the Container Device Interface, such as `nvidia.com/gpu=all`.
  if (/^[\w.-]+\/gpu=/.test(source ?? '')) {
    reserveGpus(draft, device.withEntries({}));
    return;
  }
  const permissions = device.at('permissions').word() ?? 'rwm';
  if (!/^[rwm]+$/.test(permissions))
    device.refuse('expected SOURCE, SOURCE:TARGET or SOURCE:TARGET:r');
  const target = device.at('target').word();
  draft.add('devices', { source, target, readOnly: !permissions.includes('w') }, device);
}
