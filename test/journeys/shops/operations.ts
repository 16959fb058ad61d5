/** What the operator does. Every seed runs each entry of `OPERATIONS` once. */
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { must } from '../../../src/core/base/assert.ts';
import { chance, pick } from '../../../src/core/base/prng.ts';
import type { ServiceView, VersionView } from '../../../src/core/model/views/views.ts';
import { buildPackage, changePackage } from '../../rig/packages.ts';
import { type Operation, permitReplacement, update } from './action.ts';
import { ENGINE_LOCK } from './faults.ts';
import type { Journey } from './journey.ts';
import {
  BOXES,
  HQ,
  isMember,
  isStateful,
  listSuitableBoxes,
  MEMBERS,
  nameOf,
  referenceTo,
  SERVICES,
  type ShopName,
  type ShopService,
  SITES,
  servicesAt,
  unitOf,
} from './layout.ts';
import { describeProcess } from './monitor.ts';
import { waitForAlert, waitForConvergence } from './properties.ts';
import { acceptRestore, recoveryKeyOf } from './recovery.ts';
import { interruptUpdate, SITE_OPERATIONS } from './site-operations.ts';

/** At a cordoned site, a service neither starts for the first time nor changes its version. */
const CORDON_LOCKS = ['first start', 'new version'];

const BACKUP_FILE = 'hq.age';

const BAD_UPDATES = SERVICES.flatMap((service) =>
  (['crashes', 'hangs'] as const).map((defect) => ({ service, defect })),
);

/** How long the operator waits for a hanging release to start. A fault may prevent that start. */
const HANG_LIMIT_MS = 30_000;

export const OPERATIONS = {
  ...SITE_OPERATIONS,

  update(random, site, format) {
    const service = pick(random, ['db', 'db', 'mqtt', 'till', 'reports', 'reports'] as const);
    return {
      target: service,
      locks: [service],
      ...interruptUpdate(random, site, service, format),
      run: (journey) => update(journey, service),
    };
  },

  'bad update'(random, site, format) {
    const { defect, service } = pick(random, BAD_UPDATES);
    return {
      target: `${service} ${defect}`,
      // A failure would also roll back the other changes to the application.
      locks: unitOf(service, format),
      ...interruptUpdate(random, site, service, format),
      async run(journey) {
        if (defect === 'hangs') return overtakeHangingRelease(journey, service);
        // A till has no data, so it keeps running until its successor is ready.
        if (isStateful(service, format)) permitReplacement(journey, service);
        await journey.application.release(service, 'crashes');
      },
      async finish(journey) {
        if (defect === 'crashes')
          await waitForAlert(journey, 'UpdateFailed', nameOf(service, format));
      },
    };
  },

  'update that fits nowhere'(random, _, format) {
    const service = pick(random, SERVICES);
    return {
      target: service,
      locks: unitOf(service, format),
      run: ({ application }) => application.release(service, 'fits nowhere'),
      finish: ({ application }) => application.reapply(service),
    };
  },

  rollback(random, _, format) {
    const service = pick(random, SERVICES);
    const run = isMember(service, format) ? rollBackProject : rollBack;
    return {
      target: service,
      locks: unitOf(service, format),
      run: (journey) => run(journey, service),
    };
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
    const [kind, name] = chance(random, 0.75) ? ['node', node] : ['site', site];
    return {
      target: `${kind} ${name}`,
      locks: CORDON_LOCKS,
      prepare: async ({ chain }) => void (await chain.tendril(kind, 'cordon', name)),
      finish: async ({ chain }) => void (await chain.tendril(kind, 'uncordon', name)),
    };
  },

  drain(random, site, format) {
    const box = pick(random, BOXES[site]);
    // A site loses a service if no other box suits it. Otherwise, instances with data cannot leave.
    const lost = servicesAt(site).filter((service) =>
      listSuitableBoxes(site, service).every((suitable) => suitable === box),
    );
    return {
      target: box,
      ...(lost.length > 0 && { closes: [site] }),
      locks: CORDON_LOCKS,
      async prepare({ chain, monitor }) {
        monitor.permit(
          (one) =>
            one.box === box && (lost.includes(one.service) || !isStateful(one.service, format)),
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
    const scope = chance(random, 0.75) ? ['--site', site] : [];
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

  'delete and apply'(random, _, format) {
    const service = pick(random, ['db', 'db', 'mqtt', 'till'] as const);
    const deleted = unitOf(service, format);
    const closes: ShopName[] = [];
    return {
      target: service,
      locks: [...deleted, 'first start'],
      closes,
      async run(journey) {
        const { application, chain, faults, monitor, timeline } = journey;
        for (const one of deleted) permitReplacement(journey, one);
        const findDeleted = () => deleted.flatMap((one) => monitor.find({ service: one }));
        const old = findDeleted();
        // A box without its engine cannot confirm a stop, so the command would time out.
        const mayWait = ![...faults].some(({ locks }) => locks.includes(ENGINE_LOCK));
        const flags = ['--ignore-not-found', ...(mayWait ? [] : ['--no-wait'])];
        const output = await chain.tendril('delete', referenceTo(service, format), ...flags);
        monitor.scan();
        for (const one of mayWait ? findDeleted() : [])
          if (!output.includes(`will stop when ${one.site}`))
            timeline.reportViolation(`property 3: deleted, but ${describeProcess(one)} runs`);
        await application.reapply(service);
        // A site that loses its uplink before it has the new service cannot run it.
        const active = [...faults];
        closes.push(...active.flatMap((fault) => fault.closes ?? []));
        const reached = SITES.filter(
          (site) => !active.some((fault) => [fault.closes, fault.isolates].includes(site)),
        );
        await timeline.waitFor('the service is back at the sites without an outage', () =>
          reached.filter((site) =>
            deleted.some((member) =>
              monitor.find({ site, service: member }).every((one) => old.includes(one)),
            ),
          ),
        );
      },
    };
  },

  /** The operator accepts the loss of an update, and makes another while sites may be held. */
  'backup and restore'(random) {
    const lost = pick(random, SERVICES);
    const later = pick(
      random,
      SERVICES.filter((one) => one !== lost),
    );
    let backedUp: number;
    return {
      target: `losing an update of ${lost}, then updating ${later}`,
      locks: [...SERVICES, ...CORDON_LOCKS, 'upgrade', 'nightly', HQ],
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
      finish: (journey) => acceptRestore(journey, SITES),
    };
  },
} satisfies Record<string, Operation>;

export type OperationName = keyof typeof OPERATIONS;

/** Applies a release that never becomes ready, and its fix as soon as a site runs it (ADR 0025). */
async function overtakeHangingRelease(journey: Journey, service: ShopService): Promise<void> {
  const { application, monitor, timeline } = journey;
  const working = application.wanted[service];
  permitReplacement(journey, service);
  await application.release(service, 'hangs');
  await timeline.waitAtMost(HANG_LIMIT_MS, () =>
    monitor.find({ service }).some(({ release }) => release > working),
  );
  await update(journey, service);
}

/** Returns to an earlier release. Without one, it starts an update and rolls that back at once. */
async function rollBack(journey: Journey, service: ShopService): Promise<void> {
  const { application, chain } = journey;
  const versions = await chain.list<VersionView>(`services/${service}/versions`);
  const worked = versions.filter(({ outcome }) => outcome === 'worked');
  const releaseOf = ({ spec }: VersionView) => Number(spec?.env.RELEASE);
  const earlier = worked.findLast((one) => releaseOf(one) !== application.wanted[service]);
  const target = must(earlier ?? worked.at(-1), `a version of ${service} that worked`);
  permitReplacement(journey, service);
  if (!earlier) await application.release(service);
  application.wanted[service] = releaseOf(target);
  await chain.tendril('rollback', service, '--to', String(target.generation));
}

/** Like `rollBack`, for the whole application. */
async function rollBackProject(journey: Journey, service: ShopService): Promise<void> {
  const { application, chain } = journey;
  const { project, wanted } = application;
  const worked = await project.listWorking();
  const earlier = worked.findLast(({ releases }) =>
    MEMBERS.some((one) => releases[one] !== wanted[one]),
  );
  const { releases, version } = must(earlier ?? worked.at(-1), 'a version that worked');
  if (!earlier) await update(journey, service);
  for (const one of MEMBERS.filter((member) => releases[member] !== wanted[member])) {
    permitReplacement(journey, one);
    wanted[one] = releases[one];
  }
  await chain.tendril('rollback', referenceTo(service, 'compose'), '--to', String(version));
}

/** `restart` is not idempotent, so it is repeated only if it had no effect. */
async function restartOnce(journey: Journey, restarted: ShopService): Promise<void> {
  const { application, chain, timeline } = journey;
  const service = nameOf(restarted, application.format);
  const readRevision = async () => {
    const services = await chain.list<ServiceView>('services');
    return services.find(({ name }) => name === service)?.revisedAtMs;
  };
  const before = await readRevision();
  await timeline.retry('the restart is accepted', async () => {
    if ((await readRevision()) === before) await chain.tryTendril('restart', service);
  });
}

async function backUp(journey: Journey): Promise<void> {
  const { chain, scratch } = journey;
  await chain.tendril('backup', 'setup', '--key', recoveryKeyOf(journey));
  await chain.tendril('backup', join(scratch, BACKUP_FILE));
}

/** The root loses its disk, and starts from the backup. Isolated sites stay held. */
async function restore(journey: Journey): Promise<void> {
  const { chain, faults, scratch } = journey;
  const hq = chain.machine(HQ);
  await hq.stopTendril('SIGKILL');
  await hq.run('rm', '-r', hq.dataDirectory);
  await chain.restoreRoot(join(scratch, BACKUP_FILE), recoveryKeyOf(journey));
  const isolated = [...faults].map(({ isolates }) => isolates);
  await acceptRestore(
    journey,
    SITES.filter((site) => !isolated.includes(site)),
  );
}
