/** Groups volumes into what is saved and restored together: one application at one place. */
import { scopeOfVolume } from '../../../../src/core/access/scopes.ts';
import { readDataOffer } from '../../../../src/core/model/sites/data-wait.ts';
import type {
  DataProtection,
  InstanceView,
  VolumeView,
} from '../../../../src/core/model/views/views.ts';
import type { ListedSnapshot } from '../../../../src/features/backups/core/snapshot.ts';
import { restorePlaceOf } from '../../../../src/features/backups/core/snapshot-choice.ts';
import { type HealthCondition, sortProblemsFirst } from '../../state/health.ts';

export interface PlacedData {
  /** The application or service. For the data of a deleted service, the owner of the volumes. */
  readonly name: string;
  readonly child: string;
  /** Problems first. */
  readonly volumes: readonly VolumeView[];
}

/** Data that a person has to restore, adopt or give up. */
export interface DataQuestion {
  readonly volume: string;
  /** Why an instance waits. Empty if only the volume has been reported missing. */
  readonly reason: string;
  readonly adoptions: readonly { readonly from: string; readonly to: string }[];
}

const PROTECTION_CONDITIONS: Readonly<Record<DataProtection['state'], HealthCondition>> = {
  unprotected: { health: 'warning', label: 'unprotected' },
  pending: { health: 'idle', label: 'backup pending' },
  'backed-up': { health: 'good', label: 'backed up' },
  none: { health: 'idle', label: 'no backup' },
  cache: { health: 'idle', label: 'cache' },
};

export function volumeCondition({ problem, protection }: VolumeView): HealthCondition {
  if (problem) return { health: problem === 'missing' ? 'bad' : 'warning', label: problem };
  return PROTECTION_CONDITIONS[protection?.state ?? 'none'];
}

export function reasonOf({ backup, protection }: VolumeView): string {
  return protection?.reason ?? backup?.verifyProblem ?? backup?.problem ?? '';
}

export function dataNameOf({ application, name }: VolumeView): string {
  return application ?? name.replace(/\/.*/, '');
}

export function groupVolumes(all: readonly VolumeView[]): PlacedData[] {
  const sorted = sortProblemsFirst(all, volumeCondition);
  return [...Map.groupBy(sorted, (one) => `${dataNameOf(one)} ${one.child}`).values()].flatMap(
    (volumes) =>
      volumes[0] ? { name: dataNameOf(volumes[0]), child: volumes[0].child, volumes } : [],
  );
}

/** The volumes that need a backup, so that a cache does not speak for its application. */
function listWanted({ volumes }: PlacedData): readonly VolumeView[] {
  const wanted = volumes.filter(({ policy, problem }) => policy || problem);
  return wanted.length > 0 ? wanted : volumes;
}

export function dataCondition(data: PlacedData): HealthCondition {
  const wanted = listWanted(data);
  const worst = wanted.find((one) => volumeCondition(one).health !== 'good') ?? wanted[0];
  return worst ? volumeCondition(worst) : PROTECTION_CONDITIONS.none;
}

/** When all of the data was last copied or verified. Undefined if some of it never was. */
export function oldestOf(data: PlacedData, time: 'copiedAtMs' | 'verifiedAtMs') {
  return Math.min(...listWanted(data).map(({ backup }) => backup?.[time] ?? 0)) || undefined;
}

/**
 * The open questions about the data. `instances` are those of the application at the place, and
 * `neighbours` all volumes there.
 */
export function listQuestions(
  { name, volumes }: PlacedData,
  instances: readonly Pick<InstanceView, 'reason'>[],
  neighbours: readonly VolumeView[],
): DataQuestion[] {
  const { level, namespace } = scopeOfVolume(name);
  const nameHere = (volume: string) => (level > 0 ? volume.replace('/', `.${level}/`) : volume);
  const unused = neighbours.filter(
    (one) =>
      !one.instance &&
      one.problem !== 'missing' &&
      one.id &&
      scopeOfVolume(one.name).namespace === namespace,
  );
  const questions = new Map<string, DataQuestion>();
  for (const { name: to, problem } of volumes) {
    const adoptions = unused.map((one) => ({ from: one.name, to }));
    if (problem === 'missing') questions.set(to, { volume: to, reason: '', adoptions });
  }
  for (const { reason } of instances) {
    const offer = readDataOffer(reason);
    if (!offer) continue;
    const volume = nameHere(offer.volume);
    const adoptions = offer.adopter
      ? [{ from: volume, to: nameHere(offer.adopter) }]
      : (questions.get(volume)?.adoptions ?? []);
    questions.set(volume, { volume, reason, adoptions });
  }
  return [...questions.values()];
}

/**
 * Where to restore a snapshot for the data at `child`. Null for the backup of another node, or of
 * one shop of a region, because restoring it would replace their data.
 */
export function ownRestorePlace(snapshot: ListedSnapshot, child: string): string | null {
  const place = restorePlaceOf(snapshot) ?? child;
  return place === child || snapshot.site === child ? place : null;
}
