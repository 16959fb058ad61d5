/** Snapshots of the shops, backups of the root, and the disaster in which both are needed. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { must } from '../../../src/core/base/assert.ts';
import type { ListedSnapshot } from '../../../src/features/backups/core/snapshot.ts';
import type { RestoreReview } from '../../../src/features/recovery/core/schema.ts';
import { SeaweedFs } from '../../rig/seaweedfs.ts';
import { cutLink } from './faults.ts';
import type { Journey } from './journey.ts';
import { HQ, PROJECT, type ShopName, SITES } from './layout.ts';
import { readEvidence, waitForConvergence, waitForOutages, waitForSales } from './properties.ts';

/** Its link is metered, and it has a second service with data. */
export const LOST_SITE = 'ulm';

/** Much shorter than a freeze, in which restic waits 200 ms for its lock. */
const FREEZE_POLL_MS = 20;

/** How many receipts a till had printed at a moment when its database was frozen. */
interface FrozenMoment {
  readonly atMs: number;
  readonly receipts: number;
}

export function recoveryKeyOf({ scratch }: Journey): string {
  return join(scratch, 'recovery.key');
}

/** Waits until these sites have connected to the restored root, and accepts the differences. */
export function acceptRestore(
  { chain, timeline }: Journey,
  sites: readonly ShopName[],
): Promise<void> {
  return timeline.waitFor('the sites are accepted after the restore', async () => {
    const { code, members } = await chain.tryGet<RestoreReview>('restore');
    const held = members.filter(({ name }) => sites.some((site) => site === name));
    const absent = held.filter(({ isIncluded }) => !isIncluded);
    if (held.length > 0 && absent.length === 0) await chain.tryTendril('restore', 'accept', code);
    return absent.map(({ name }) => `${name} has not connected`);
  });
}

/**
 * Destroys a box and the root, and replaces both from S3 and the recovery key. Only the sales after
 * the last snapshot are excused, so property 1 then demands all others. Needs the Compose project,
 * with its data in volumes.
 */
export async function surviveDisaster(journey: Journey): Promise<void> {
  const { application, chain, monitor, timeline } = journey;
  const s3 = await SeaweedFs.start(await chain.network.add('s3'));
  const moments: FrozenMoment[] = [];
  const timer = setInterval(() => moments.push(...observeFreeze(journey)), FREEZE_POLL_MS);
  try {
    await application.scheduleBackups(s3.settings);
    await waitForConvergence(journey);
    const key = recoveryKeyOf(journey);
    await chain.tendril('backup', 'setup', '--key', key, '--schedule', '0 3 * * *');
    await timeline.waitFor('the backup of the root is in S3', async () =>
      (await chain.tryList('backup/stored')).length > 0 ? [] : ['none is listed'],
    );
    for (const name of [PROJECT, 'reports'])
      await chain.tryTendril('volume', 'snapshot', name, '--on', LOST_SITE);
    const soldOffline = await waitForOfflineSnapshot(journey);

    timeline.note(`DISASTER ${LOST_SITE} and ${HQ} are destroyed`);
    for (const name of [LOST_SITE, HQ] as const) await chain.machine(name).destroy();
    monitor.scan();
    await waitForSales(
      journey,
      SITES.filter((site) => site !== LOST_SITE),
    );
    await replaceRoot(journey, s3);

    const last = must((await listCopies(journey))[0], 'a copy in S3');
    const saved = moments.findLast(({ atMs }) => atMs <= last.createdAtMs)?.receipts ?? 0;
    if (saved < soldOffline) throw new Error('the last copy is older than the offline snapshot');
    keepReceipts(journey, saved);
    // The dead site is still held after the restore, so the operator removes it.
    await chain.tryTendril('site', 'remove', LOST_SITE, '--accept-loss');
    await chain.replaceSite(LOST_SITE, application.format);
    await restoreData(journey);
  } finally {
    clearInterval(timer);
    await s3.close();
  }
}

/** Excuses the sales of the lost site after the first `saved` ones. */
export function keepReceipts(journey: Journey, saved: number): void {
  const receipts = readEvidence(journey, LOST_SITE, 'receipts');
  journey.timeline.note(`the last snapshot has ${saved} of ${receipts.length} sales`);
  const kept = receipts.slice(0, saved).map((sale) => `${sale}\n`);
  writeFileSync(join(journey.evidence, `${LOST_SITE}.receipts`), kept.join(''));
}

function observeFreeze(journey: Journey): FrozenMoment[] {
  const [db] = journey.monitor.find({ site: LOST_SITE, service: 'db' });
  const { root } = journey.chain.machine(LOST_SITE);
  // Read first, because the database may resume at any time.
  const receipts = readEvidence(journey, LOST_SITE, 'receipts').length;
  const atMs = Date.now();
  try {
    const status = readFileSync(`${root}/proc/${db?.pid}/status`, 'utf8');
    return status.includes('State:\tT') ? [{ atMs, receipts }] : [];
  } catch {
    return []; // the box or its database is gone
  }
}

/**
 * Keeps the site offline until it has followed its schedule, and then waits for the copy. Resolves
 * with a number of receipts that the snapshot must at least contain.
 */
async function waitForOfflineSnapshot(journey: Journey): Promise<number> {
  const { chain, faults, timeline } = journey;
  const cut = cutLink(LOST_SITE);
  timeline.note(`FAULT cut link (${LOST_SITE})`);
  faults.add(cut);
  await cut.strike(journey);
  await waitForSales(journey, [LOST_SITE]);
  const sold = readEvidence(journey, LOST_SITE, 'receipts').length;
  await waitForOutages(journey);
  const nextMinuteMs = Math.ceil(Date.now() / 60_000) * 60_000;
  const { dataDirectory, root } = chain.machine(LOST_SITE);
  const taken = await timeline.retry('the offline site takes a snapshot', async () => {
    const index = readFileSync(`${root}${dataDirectory}/backups/${PROJECT}.1/index.json`, 'utf8');
    const snapshots: ListedSnapshot[] = JSON.parse(index).snapshots;
    return must(
      snapshots.find((one) => one.trigger === 'schedule' && one.createdAtMs > nextMinuteMs),
      'a new snapshot',
    );
  });
  timeline.note(`HEAL cut link (${LOST_SITE})`);
  await cut.heal(journey);
  faults.delete(cut);
  await timeline.waitFor('the snapshot is copied to S3', async () =>
    (await listCopies(journey)).some(({ id }) => id === taken.id) ? [] : ['it is only local'],
  );
  return sold;
}

/** Newest first. */
export async function listCopies({ chain }: Journey): Promise<ListedSnapshot[]> {
  const all = await chain.list<ListedSnapshot>(`volumes/${PROJECT}/snapshots?on=${LOST_SITE}`);
  return all.filter(({ locations }) => locations.includes('store'));
}

async function replaceRoot(journey: Journey, { settings }: SeaweedFs): Promise<void> {
  const { accessKey, bucket, endpoint, prefix, secretKey } = settings;
  await journey.chain.machine(HQ).powerOn();
  await journey.chain.restoreRoot(`s3:${endpoint}/${bucket}/${prefix}`, recoveryKeyOf(journey), [
    `AWS_ACCESS_KEY_ID=${accessKey}`,
    `AWS_SECRET_ACCESS_KEY=${secretKey}`,
  ]);
  await acceptRestore(
    journey,
    SITES.filter((site) => site !== LOST_SITE),
  );
}

/** Restores the last snapshots on the box that has replaced the lost one. */
export async function restoreData(journey: Journey): Promise<void> {
  const { chain, monitor, timeline } = journey;
  await timeline.waitFor('the new box waits for its data', async () => {
    if (monitor.find({ site: LOST_SITE, service: 'db' }).length > 0)
      timeline.reportViolation('property 1: the new box has started an empty database');
    const instances = await chain.tryList<{ reason: string }>(
      `clusters/${LOST_SITE}/api/instances`,
    );
    const reasons = instances.map(({ reason }) => reason);
    return reasons.some((reason) => reason.includes('volume')) ? [] : [`it shows [${reasons}]`];
  });
  for (const name of [PROJECT, 'reports'])
    await chain.tryTendril('volume', 'restore', name, '--on', LOST_SITE, '--yes');
  await waitForSales(journey, [LOST_SITE]);
  await chain.tryTendril('volume', 'snapshot', PROJECT, '--on', LOST_SITE);
  await chain.tryTendril('volume', 'verify', PROJECT, '--on', LOST_SITE);
}
