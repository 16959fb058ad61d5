/** Automatic certificates on a replica. The ACME library is loaded for the first order. */
import { claimLead } from '../../../server/orchestrator/claim-lead.ts';
import type {
  ReplicaFeature,
  ReplicaFeatureComponents,
} from '../../../server/orchestrator/replica-feature.ts';
import { systemRandom } from '../../../server/random.ts';
import type { NodeSettings } from '../../../server/up/run-node.ts';
import { createCertificateApi } from '../api/index.ts';
import { RenewalAdvice } from '../core/renewal-advice.ts';
import { CertificateTable } from '../core/state.ts';
import { certificateViews } from '../core/views.ts';
import type { AcmeJobs } from './acme-jobs.ts';

export const certificatesOnReplica: ReplicaFeature = {
  create(components, settings) {
    const { clock, core, events } = components;
    let runner: ReturnType<typeof createRunner> | undefined;
    const follow = () => {
      const { records, retired } = core.state.part(CertificateTable);
      if (records.size + retired.length > 0) runner ??= createRunner(components, settings);
      void runner?.then((one) => one.wake());
    };
    return {
      start() {
        events.on('stateChanged', follow);
        follow();
      },
      async stop() {
        events.off('stateChanged', follow);
        await (await runner)?.stop();
      },
      api: createCertificateApi(() => certificateViews(core.state, clock.nowMs())),
    };
  },
};

async function createRunner(components: ReplicaFeatureComponents, { profile }: NodeSettings) {
  const { clock, core, driver, identity, logger } = components;
  const { state } = core;
  const { JobRunner } = await import('./job-runner.ts');
  const { checkAdvice } = await import('./advice-checker.ts');
  const advice = new RenewalAdvice(systemRandom);
  const allowedHosts = process.env.TENDRIL_ACME_HOSTS;
  const cipher = () => identity.cipher;
  let jobs: AcmeJobs | undefined;
  const loadJobs = async () => {
    const { AcmeJobs } = await import('./acme-jobs.ts');
    jobs ??= new AcmeJobs(
      { clock, state, cipher, submit: (request) => driver.submit(request) },
      { dnsZone: profile.dns?.zone, allowedHosts },
    );
    return jobs;
  };
  return new JobRunner({
    advice,
    clock,
    state,
    checkAdvice: (signal) =>
      checkAdvice({ advice, cipher, clock, logger, state }, allowedHosts, signal),
    claimLead: () => identity.cipher !== null && claimLead(components, profile.leadership),
    run: (job, signal) =>
      loadJobs()
        .then((loaded) => loaded.run(job, signal))
        .catch((error: unknown) => {
          logger.error({ host: job.host, problem: String(error) }, 'could not contact the CA');
          return { hasOrdered: false, isRecorded: false };
        }),
  });
}
