/** What the operator does. Every seed runs each entry of `OPERATIONS` once. */
import { setTimeout as delay } from 'node:timers/promises';
import { must } from '../../../src/core/base/assert.ts';
import { chance, pick, type Random } from '../../../src/core/base/prng.ts';
import type { ServiceView, VersionView } from '../../../src/core/model/views/views.ts';
import { readBackupGuide } from '../../rig/backup-guide.ts';
import { buildPackage, changePackage } from '../../rig/packages.ts';
import type { Journey } from './journey.ts';
import {
  BOXES,
  HQ,
  isStateful,
  listSuitableBoxes,
  SERVICES,
  type ShopName,
  type ShopService,
} from './layout.ts';
import { describeProcess } from './monitor.ts';
import { waitForConvergence } from './properties.ts';

/** One use of an operation. Each step is optional. */
export interface OperatorAction {
  /** What it acts on, for the timeline. */
  readonly target: string;
  /** Actions and faults share a round only if their locks differ. Machines are locked by name. */
  readonly locks: readonly string[];
  /** The site that is not expected to sell until the action finishes. */
  readonly closes?: ShopName;
  /** Runs before the faults of the round. */
  prepare?(journey: Journey): Promise<void>;
  /** Runs while sites have faults, and must not wait for a site. The root is up. */
  run?(journey: Journey): Promise<void>;
  /** Runs after all faults have healed. */
  finish?(journey: Journey): Promise<void>;
}

/** `site`: where most faults of the round strike. */
type Operation = (random: Random, site: ShopName) => OperatorAction;

export const OPERATIONS = {
  update(random) {
    const service = pick(random, ['db', 'db', 'mqtt', 'till'] as const);
    return { target: service, locks: [service], run: (journey) => update(journey, service) };
  },

  'bad update'(random) {
    const service = pick(random, SERVICES);
    return {
      target: service,
      locks: [service],
      async run(journey) {
        // A till has no data, so it keeps running until its successor is ready.
        if (isStateful(service)) permitReplacement(journey, service);
        await journey.application.release(service, 'crashes');
      },
    };
  },

  'update that fits nowhere'(random) {
    const service = pick(random, SERVICES);
    return {
      target: service,
      locks: [service],
      run: ({ application }) => application.release(service, 'fits nowhere'),
      finish: ({ application }) => application.reapply(service),
    };
  },

  rollback(random) {
    const service = pick(random, SERVICES);
    return { target: service, locks: [service], run: (journey) => rollBack(journey, service) };
  },

  'restart service'(random) {
    const service = pick(random, SERVICES);
    let old: ReadonlySet<string>;
    return {
      target: service,
      locks: [service],
      async run(journey) {
        old = permitReplacement(journey, service);
        await restartOnce(journey, service);
      },
      finish: ({ monitor, timeline }) =>
        timeline.waitFor('the restart replaces all instances', () =>
          monitor
            .find({ service })
            .filter(({ instance }) => old.has(instance))
            .map(describeProcess),
        ),
    };
  },

  'restart tendril'(random, site) {
    const name = pick(random, [...BOXES[site], ...BOXES[site], HQ] as const);
    return {
      target: name,
      locks: [name, 'upgrade'],
      async run({ chain }) {
        await chain.machine(name).stopTendril('SIGTERM');
        await chain.machine(name).startTendril();
      },
    };
  },

  cordon(random, site) {
    const node = `${site}/${pick(random, BOXES[site])}`;
    const [kind, name] = chance(random, 0.75) ? ['node', node] : ['cluster', site];
    return {
      target: `${kind} ${name}`,
      locks: ['cordon'],
      prepare: async ({ chain }) => void (await chain.tendril(kind, 'cordon', name)),
      finish: async ({ chain }) => void (await chain.tendril(kind, 'uncordon', name)),
    };
  },

  drain(random, site) {
    const box = pick(random, BOXES[site]);
    // A site loses a service if no other box suits it. Otherwise, instances with data cannot leave.
    const lost = SERVICES.filter((service) =>
      listSuitableBoxes(site, service).every((suitable) => suitable === box),
    );
    return {
      target: box,
      ...(lost.length > 0 && { closes: site }),
      locks: ['cordon'],
      async prepare({ chain, monitor }) {
        monitor.permit(
          (one) => one.box === box && (lost.includes(one.service) || !isStateful(one.service)),
        );
        await chain.tendril(
          'node',
          'drain',
          `${site}/${box}`,
          ...(lost.length > 0 ? ['--force'] : []),
        );
      },
      finish: async ({ chain }) => void (await chain.tendril('node', 'uncordon', `${site}/${box}`)),
    };
  },

  upgrade(random, site) {
    const scope = chance(random, 0.75) ? ['--cluster', site] : [];
    let command: string[];
    let attempt: Promise<boolean>;
    return {
      target: scope[1] ?? 'all nodes',
      locks: ['upgrade'],
      async prepare({ scratch }) {
        const tarball = await buildPackage('npm', scratch);
        const file = await changePackage(tarball, { version: '9.0.0' });
        command = [...scope, 'upgrade', '--file', file, '--max-parallel', '5'];
      },
      async run({ chain }) {
        attempt = chain.tryTendril(...command).then(
          () => true,
          () => false,
        );
        // The command waits for nodes that a fault may take away, so it runs in the background.
        await Promise.race([attempt, delay(3000)]);
      },
      async finish({ chain }) {
        // It skips offline nodes and stops at a failed one. Running it again continues.
        if (!(await attempt)) await chain.tendril(...command);
      },
    };
  },

  'delete and apply'(random) {
    const service = pick(random, ['db', 'db', 'mqtt', 'till'] as const);
    return {
      target: service,
      // A cordoned site would get no new instance.
      locks: [service, 'cordon'],
      async run(journey) {
        permitReplacement(journey, service);
        await journey.chain.tendril('delete', 'service', service, '--ignore-not-found');
        journey.monitor.scan();
        for (const one of journey.monitor.find({ service }))
          journey.timeline.reportViolation(`property 3: deleted, but ${describeProcess(one)} runs`);
        await journey.application.reapply(service);
      },
    };
  },

  /** The restored root repeats a version number with other contents, which offline sites miss. */
  'backup and restore'(random) {
    const lost = pick(random, SERVICES);
    const later = pick(
      random,
      SERVICES.filter((one) => one !== lost),
    );
    let backedUp: number;
    return {
      target: `losing an update of ${lost}, then updating ${later}`,
      locks: [...SERVICES, 'cordon', 'upgrade', HQ],
      async prepare(journey) {
        await backUp(journey);
        backedUp = journey.application.wanted[lost];
        await update(journey, lost);
        await waitForConvergence(journey);
      },
      async run(journey) {
        permitReplacement(journey, lost);
        journey.application.wanted[lost] = backedUp;
        await restore(journey);
        await update(journey, later);
      },
    };
  },
} satisfies Record<string, Operation>;

export type OperationName = keyof typeof OPERATIONS;

/**
 * Permits the current instances of a service to stop, and those of a release that is no longer
 * wanted. Their successors must keep running. Returns the ids of the current instances.
 */
function permitReplacement({ application, monitor }: Journey, service: ShopService): Set<string> {
  const current = new Set(monitor.listInstances(service));
  monitor.permit(
    (one) =>
      one.service === service &&
      (current.has(one.instance) || one.release !== application.wanted[service]),
  );
  return current;
}

async function update(journey: Journey, service: ShopService): Promise<void> {
  permitReplacement(journey, service);
  await journey.application.release(service);
}

/** Returns to an earlier release. Without one, it starts an update and rolls that back at once. */
async function rollBack(journey: Journey, service: ShopService): Promise<void> {
  const { application, chain } = journey;
  const versions = await chain.list<VersionView>(`services/${service}/versions`);
  const worked = versions.filter(({ outcome }) => outcome === 'worked');
  const releaseOf = ({ spec }: VersionView) => Number(spec.env.RELEASE);
  const earlier = worked.findLast((one) => releaseOf(one) !== application.wanted[service]);
  const target = must(earlier ?? worked.at(-1), `a version of ${service} that worked`);
  permitReplacement(journey, service);
  if (!earlier) await application.release(service);
  application.wanted[service] = releaseOf(target);
  await chain.tendril('rollback', service, '--to', String(target.generation));
}

/** `restart` is not idempotent, so it is repeated only if it had no effect. */
async function restartOnce({ chain, timeline }: Journey, service: ShopService): Promise<void> {
  const readGeneration = async () => {
    const services = await chain.list<ServiceView>('services');
    return services.find(({ name }) => name === service)?.generation;
  };
  const before = await readGeneration();
  await timeline.retry('the restart is accepted', async () => {
    if ((await readGeneration()) === before) await chain.tryTendril('restart', service);
  });
}

/** Follows "Backup" in docs/how-to/operations.md. */
async function backUp({ chain, scratch }: Journey): Promise<void> {
  const hq = chain.machine(HQ);
  await hq.stopTendril('SIGTERM');
  const folders = { data: hq.dataDirectory, backups: scratch };
  await hq.run('sh', '-ec', readBackupGuide('## Backup', folders));
  await hq.startTendril();
}

/** The root loses its disk, and is restored as docs/how-to/operations.md describes. */
async function restore({ chain, scratch }: Journey): Promise<void> {
  const hq = chain.machine(HQ);
  await hq.stopTendril('SIGKILL');
  await hq.run('rm', '-r', hq.dataDirectory);
  const folders = { data: hq.dataDirectory, backups: scratch };
  await hq.run('sh', '-ec', readBackupGuide('### Restore', folders));
  await hq.startTendril();
}
