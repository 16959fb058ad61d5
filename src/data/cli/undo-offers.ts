/** Offers the snapshots from before an update after a rollback, which never restores data. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiClient } from '../../cli/api/api-client.ts';
import { unlessForbidden } from '../../cli/api/unless-forbidden.ts';
import { shownVolume } from '../../cli/namespaces.ts';
import { formatAge } from '../../cli/output/age.ts';
import { section } from '../../cli/output/fields.ts';
import { printable, type Shell } from '../../cli/shell.ts';
import { scopeOfVolume } from '../../core/access/scopes.ts';
import { splitServiceKey } from '../../core/base/parent-key.ts';
import type { ServiceView } from '../../core/model/views/views.ts';
import { describePolicy } from './describe-policy.ts';

/** Covers the usual `stopGrace`, and the way of the node's report. */
const WAIT_MS = 30_000;
/** Once the instances are ready, only a report can still be on its way. */
const SETTLED_WAIT_MS = 3_000;
const POLL_MS = 500;

/** The view of a service or of an application. */
type DataOwner = Pick<ServiceView, 'application' | 'level' | 'name'>;
/** When the snapshot of each restore command was taken. */
type UndoOffers = ReadonlyMap<string, number>;

/** Null if no node has a snapshot from before an update. */
export async function readUndoOffers(
  client: ApiClient,
  owner: DataOwner,
): Promise<UndoOffers | null> {
  const { level = 0 } = owner;
  const application = applicationOf(owner);
  const all = await unlessForbidden(client.volumes(), []);
  const own = all.flatMap(({ beforeUpdate, name }) =>
    beforeUpdate?.application === application && scopeOfVolume(name).level === level
      ? beforeUpdate
      : [],
  );
  if (own.length === 0) return null;
  // A key such as `parent:shop` is shown only if the site has its own `shop`, which may lack data.
  const isHidden = splitServiceKey(owner.name).level > 0;
  const name = level > 0 ? `${application}.${level}` : application;
  const restore = `${client.transport.program} volume restore ${isHidden ? name : shownVolume(name, all)}`;
  return new Map(
    own
      .flatMap(({ undo }) => undo)
      .map(({ node, snapshot }) => [
        `${restore} ${snapshot.id} --on ${node}`,
        snapshot.createdAtMs,
      ]),
  );
}

/** The sections for `describe`: the backup policy, and the offers after a rollback. */
export async function describeData(
  client: ApiClient,
  owner: DataOwner,
  nowMs: number,
): Promise<string> {
  const name = `${applicationOf(owner)}${owner.level ? `.${owner.level}` : ''}`;
  const all = await unlessForbidden(client.volumes(), []);
  const own = all.filter(({ application, policy }) => policy && application === name);
  const policies = new Set(own.map((one) => printable(`${describePolicy({ volumes: [one] })}\n`)));
  const offers = await readUndoOffers(client, owner);
  return [
    policies.size > 0 ? section('Backups', [...policies].join('')) : '',
    offers?.size ? section('Data', formatOffers(offers, nowMs)) : '',
  ].join('');
}

/** Waits for the first node to roll back. `earlier` has the offers from before this rollback. */
export async function printUndoOffers(
  client: ApiClient,
  shell: Shell,
  owner: DataOwner,
  earlier?: UndoOffers | null,
  isSettled = false,
): Promise<void> {
  const endMs = performance.now() + (isSettled ? SETTLED_WAIT_MS : WAIT_MS);
  for (let isFirst = true; performance.now() < endMs; isFirst = false) {
    // A failure here must not hide the outcome of the command.
    const all = await readUndoOffers(client, owner).catch(() => null);
    if (all === null) return;
    const offers = new Map([...all].filter(([command]) => !earlier?.has(command)));
    if (offers.size > 0) {
      shell.stderr.write(formatOffers(offers, shell.nowMs()));
      break;
    }
    if (isFirst) shell.stderr.write('looking for snapshots from before the update\n');
    await sleep(POLL_MS);
  }
  const describe = `${client.transport.program} describe ${applicationOf(owner)}`;
  shell.stderr.write(printable(`For the snapshots of nodes that roll back later: ${describe}\n`));
}

function applicationOf({ application, name }: DataOwner): string {
  return splitServiceKey(application ?? name).name;
}

function formatOffers(offers: UndoOffers, nowMs: number): string {
  const lines = [
    'The rollback has kept the current data. To return to the snapshot from before',
    'the update, and lose the changes since then:',
    ...[...offers].map(([command, atMs]) => `  ${command}   # ${formatAge(nowMs - atMs)} old`),
  ];
  return printable(`${lines.join('\n')}\n`);
}
