/**
 * Releases of a database's image, as a single service or as a member of the application.
 *
 *  - shops/deadline-spares-downloads: A release is kept if its download advances, however long that
 *    takes, and is rolled back if its download stalls. Nothing stops before the download ends.
 */
import { pick } from '../../core/base/prng.ts';
import { changeSeveral, release } from './application-steps.ts';
import type { Round } from './round.ts';
import type { ReleaseDefect } from './shop-services.ts';

type DownloadKind = 'slow' | 'stalled';

export async function releaseImage(round: Round, kind: DownloadKind): Promise<void> {
  const image = push(round, kind, (site) => round.allowed.change('db', site));
  const version = await round.release('db', image);
  checkOutcome(round, kind, () => round.versionOf('db') === version);
}

/** Other members change too, and have to wait for the image (shops/whole-application). */
export async function releaseMemberImage(round: Round, kind: DownloadKind): Promise<void> {
  const db = { version: round.world.newId('v'), ...push(round, kind) };
  await release(round, (_, last) => ({ ...changeSeveral(round, last), db }));
  checkOutcome(round, kind, () => round.world.application.wanted?.db === db);
}

function push(
  { random, site, world }: Round,
  kind: DownloadKind,
  onSent?: (site: Round['site']) => void,
): ReleaseDefect {
  if (kind === 'slow') return { imageDigest: world.images.push({ slowSite: site }, onSent) };
  const stallMs = pick(random, [100, 30_000]);
  return { imageDigest: world.images.push({ stallMs }), hasMissingArtifact: true };
}

function checkOutcome(round: Round, kind: DownloadKind, isKept: () => boolean): void {
  round.checks.push(() =>
    isKept() === (kind === 'slow')
      ? null
      : `shops/deadline-spares-downloads: a ${kind} image is ${isKept() ? 'kept' : 'rolled back'}`,
  );
}
