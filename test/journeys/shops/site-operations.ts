/** Operations that aim at one site: they change only that site, or need it to be cut off. */

import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { must } from '../../../src/core/base/assert.ts';
import { chance, integerBetween, pick, type Random } from '../../../src/core/base/prng.ts';
import type {
  InstanceView,
  ServiceView,
  VersionView,
} from '../../../src/core/model/views/views.ts';
import type { RunView } from '../../../src/features/tasks/core/run-view.ts';
import type { SiteView } from '../../../src/services/sites/core/schema.ts';
import { type Operation, type OperatorAction, update } from './action.ts';
import { HOLD_FILE, type LargeService, largeCommandOf } from './application.ts';
import { cutLink, powerCut } from './faults.ts';
import type { Journey } from './journey.ts';
import {
  BOXES,
  HEAD_OFFICE,
  isStateful,
  LEDGER,
  nameOf,
  referenceTo,
  type ShopFormat,
  type ShopName,
  type ShopService,
  SITES,
  servicesAt,
  unitOf,
} from './layout.ts';
import { describeProcess } from './monitor.ts';
import { readEvidence } from './properties.ts';

/** How long an action waits for the moment of its fault. Another fault may prevent that moment. */
const MOMENT_LIMIT_MS = 10_000;

export const SITE_OPERATIONS = {
  /** The rollback has to work without the uplink, and to hold until the root has a new release. */
  'rollback at an offline site'(random, site, format) {
    const service = pick(random, servicesAt(site));
    let earlier: number;
    return {
      target: `${service} at ${site}`,
      locks: [...unitOf(service, format), 'new version', 'upgrade', ...BOXES[site]],
      needs: { name: 'cut link', ...cutLink(site), delayMs: 0 },
      async prepare(journey) {
        earlier = journey.application.wanted[service];
        await update(journey, service);
        await waitForRelease(journey, site, service, journey.application.wanted[service]);
        // Until then, the rollback of one site would fail the version at all sites.
        await journey.timeline.waitFor('the version works', async () => {
          const versions = await journey.chain.tryList<VersionView>(
            `services/${nameOf(service, format)}/versions`,
          );
          return versions
            .filter((one) => one.isPresent && one.outcome !== 'worked')
            .map((one) => one.outcome);
        });
      },
      async duringFaults(journey) {
        const [current] = journey.monitor.find({ site, service });
        journey.monitor.permit((one) => one === current);
        journey.application.rolledBack.add(service);
        await journey.chain.tryTendrilAt(site, 'rollback', referenceTo(service, format));
        await waitForRelease(journey, site, service, earlier);
      },
      async finish(journey) {
        const { application, chain, monitor, timeline } = journey;
        const rejected = application.wanted[service];
        await timeline.waitFor('property 3: the root shows the rollback', async () => {
          const services = await chain.tryList<ServiceView>('services');
          const reason =
            services.find(({ name }) => name === nameOf(service, format))?.reason ?? '';
          return reason.includes(`${site} rolled back`) ? [] : [`its reason is "${reason}"`];
        });
        monitor.scan();
        for (const one of monitor.find({ site, service, release: rejected }))
          timeline.reportViolation(`property 3: rolled back, but ${describeProcess(one)} runs`);
        await update(journey, service);
      },
    };
  },

  /** Only a till whose settings are out of date may stop, so the other shops restart nothing. */
  'change the key of one shop': (_, site) => ({
    target: site,
    locks: ['till'],
    run: ({ application }) => application.changeSettings(site),
    finish: ({ application, monitor, timeline }) =>
      timeline.waitFor('property 4: the till gets its new settings', () => {
        const shown = monitor.find({ site, service: 'till' }).map(({ settings }) => settings);
        return shown.join() === application.settingsOf(site).join() ? [] : [`it has [${shown}]`];
      }),
  }),

  /** The service has to stay stopped through the faults, and to keep running at the other sites. */
  'stop and start at one site'(random, site, format) {
    const service = pick(random, servicesAt(site));
    let starts: number;
    return {
      target: `${service} at ${site}`,
      // A till that depends on a stopped service cannot start, so it must not be updated.
      locks: unitOf(service, format),
      closes: [site],
      async prepare({ chain, monitor, timeline }) {
        monitor.permit((one) => one.site === site && one.service === service);
        await chain.tendril('stop', nameOf(service, format), '--site', site);
        starts = monitor.countStarts(site, service);
        for (const one of monitor.find({ site, service }))
          timeline.reportViolation(`property 3: stopped, but ${describeProcess(one)} runs`);
      },
      async finish({ chain, monitor, timeline }) {
        await timeline.waitFor('property 3: the root shows the stop', async () => {
          const view = (await chain.tryList<SiteView>('sites')).find(({ name }) => name === site);
          const shown = view?.services.find(({ name }) => name === nameOf(service, format))?.state;
          return view?.state === 'online' && shown === 'STOPPED' ? [] : [`it is ${shown}`];
        });
        if (monitor.countStarts(site, service) > starts)
          timeline.reportViolation(`property 2: ${service} has run at ${site} despite the stop`);
        await chain.tendril('start', nameOf(service, format), '--site', site);
      },
    };
  },

  /** The shop's own services have no priority either, but have to keep running. */
  'preempt a batch job'(_, site) {
    const waitForOnly = ({ chain, timeline }: Journey, wanted: LargeService | null) =>
      timeline.waitFor(`of the large services, ${site} runs ${wanted ?? 'none'}`, async () => {
        const commands = await chain.machine(site).run('sh', '-c', 'cat /proc/*/cmdline || true');
        const running = (['batch', 'urgent'] as const).filter((name) =>
          commands.includes(largeCommandOf(name).join('\0')),
        );
        if (running.length > 1) timeline.reportViolation(`${site} runs both large services`);
        return running.join() === (wanted ?? '') ? [] : [`it runs [${running}]`];
      });
    return {
      target: site,
      locks: ['first start'],
      async prepare(journey) {
        await journey.application.applyLarge('batch', site);
        await waitForOnly(journey, 'batch');
      },
      run: ({ application }) => application.applyLarge('urgent', site),
      async finish(journey) {
        await waitForOnly(journey, 'urgent');
        await journey.chain.tendril('delete', 'service/urgent', '--ignore-not-found');
        await waitForOnly(journey, 'batch');
        await journey.chain.tendril('delete', 'service/batch', '--ignore-not-found');
        await waitForOnly(journey, null);
      },
    };
  },

  /** The site loses its uplink during its part of the run, and the result has to count. */
  'nightly task'(_, site) {
    return {
      target: site,
      locks: ['nightly'],
      needs: { name: 'cut link', ...cutLink(site), delayMs: 0 },
      async run(journey) {
        const { chain, evidence, timeline } = journey;
        await writeFile(join(evidence, HOLD_FILE), '');
        await chain.tendril('task', 'submit', 'nightly');
        const hasStarted = () => readEvidence(journey, site, 'nightly').length > 0;
        await timeline.waitAtMost(MOMENT_LIMIT_MS / 2, hasStarted);
      },
      duringFaults: ({ evidence }) => rm(join(evidence, HOLD_FILE)),
      finish: ({ chain, timeline }) =>
        timeline.waitFor('property 3: the result of each site counts', async () => {
          const [run] = await chain.tryList<RunView>('runs');
          if (run?.state !== 'SUCCEEDED') return [JSON.stringify(run)];
          const outputs = run.parts.map(({ output }) => output.trim());
          return SITES.filter((one) => !outputs.includes(`closed the books of ${one}`));
        }),
    };
  },

  /** The till keeps writing. A fault may fail the snapshot, but must leave nothing frozen. */
  snapshot(_, site, format) {
    const target = [nameOf('db', format), '--on', site];
    let attempt: Promise<string | null>;
    return {
      target: site,
      locks: [],
      async run({ chain }) {
        attempt = chain.tryTendril('volume', 'snapshot', ...target).catch(() => null);
      },
      async finish({ chain }) {
        if ((await attempt) === null) await chain.tendril('volume', 'snapshot', ...target);
        await chain.tendril('volume', 'verify', ...target);
      },
    };
  },

  /** A fault may fail the move. A lost entry or a second writer would repeat a number. */
  'move with data'(_, site) {
    let command: string[];
    let attempt: Promise<unknown>;
    let target: string | undefined;
    const findLedger = async ({ chain }: Journey, path: string) =>
      (await chain.tryList<InstanceView>(path)).filter(({ id }) => id.startsWith(LEDGER));
    const waitForEntry = (journey: Journey) => {
      const before = readEvidence(journey, site, LEDGER).length;
      return journey.timeline.waitFor('the ledger grows', () =>
        readEvidence(journey, site, LEDGER).length > before ? [] : [`it has ${before} entries`],
      );
    };
    return {
      target: site,
      locks: ['first start'],
      async prepare(journey) {
        await journey.application.applyLedger(site);
        await waitForEntry(journey);
        await journey.timeline.waitFor('the ledger has proved itself', async () => {
          const versions = await journey.chain.tryList<VersionView>(`services/${LEDGER}/versions`);
          return versions.flatMap(({ outcome }) => (outcome === 'worked' ? [] : outcome));
        });
        const { id, node } = must((await findLedger(journey, 'instances'))[0], 'the ledger');
        target = BOXES[site].find((box) => `${site}/${box}` !== node);
        command = ['migrate', id, '--to', `${site}/${target}`];
      },
      async run({ chain }) {
        attempt = chain.tryTendril(...command).catch(() => null);
      },
      async finish(journey) {
        const { chain, timeline } = journey;
        if ((await attempt) === null) await chain.tendril(...command);
        await waitForEntry(journey);
        await timeline.waitFor(`the ledger runs only on ${target}`, async () => {
          const found = await findLedger(journey, `clusters/${site}/api/instances`);
          return found.flatMap(({ node }) => (node === target ? [] : `it is on ${node}`));
        });
        await chain.tendril('delete', `service/${LEDGER}`, '--ignore-not-found');
        const numbers = readEvidence(journey, site, LEDGER).map(Number);
        const repeated = numbers.find((number, at) => number <= (numbers[at - 1] ?? 0));
        if (repeated !== undefined)
          timeline.reportViolation(`property 1: the ledger has written entry ${repeated} again`);
      },
    };
  },
} satisfies Record<string, Operation>;

/**
 * Most updates lose the uplink or the power of a site, either soon after the apply or between the
 * stop of the old instance and the start of the new one.
 */
export function interruptUpdate(
  random: Random,
  roundSite: ShopName,
  service: ShopService,
  format: ShopFormat,
): Pick<OperatorAction, 'needs' | 'reachMoment'> {
  if (chance(random, 0.2)) return {};
  const site = service === 'reports' ? HEAD_OFFICE : roundSite;
  const isInGap = isStateful(service, format) && chance(random, 0.6);
  const delayMs = integerBetween(random, 0, isInGap ? 300 : 2000);
  return {
    needs: chance(random, 0.5)
      ? { name: 'cut link', ...cutLink(site), delayMs }
      : { name: 'power cut', ...powerCut(pick(random, BOXES[site])), delayMs },
    async reachMoment({ monitor, timeline }) {
      const [old] = monitor.find({ site, service });
      const hasStopped = () => !old || monitor.find({ site, service })[0] !== old;
      if (isInGap) await timeline.waitAtMost(MOMENT_LIMIT_MS, hasStopped);
    },
  };
}

export function waitForRelease(
  { monitor, timeline }: Journey,
  site: ShopName,
  service: ShopService,
  release: number,
): Promise<void> {
  return timeline.waitFor(`${site} runs ${service} release ${release}`, () => {
    const releases = monitor.find({ site, service }).map((one) => one.release);
    return releases.join() === String(release) ? [] : [`it runs [${releases}]`];
  });
}
