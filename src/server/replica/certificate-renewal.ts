/** Renews the certificates of an orchestrator's replica before they expire. */

import type { MachineLoop } from '../../async/machine-loop.ts';
import { Renewal } from '../../drivers/renewal.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Logger } from '../../ports/logger.ts';
import type { OrchestratorListener } from '../orchestrator/orchestrator-listener.ts';
import { systemRandom } from '../random.ts';
import type { ReplicaIdentity } from './replica-identity.ts';
import type { ReplicaMaintenance } from './replica-maintenance.ts';

export function createCertificateRenewal({
  clock,
  logger,
  loop,
  identity,
  maintenance,
  port,
}: {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly loop: MachineLoop;
  readonly identity: ReplicaIdentity;
  readonly maintenance: ReplicaMaintenance;
  readonly port: OrchestratorListener;
}): Renewal {
  return new Renewal(
    {
      clock,
      loop,
      random: systemRandom,
      renew: async () => {
        await identity.renew(clock.nowMs(), (request) => maintenance.requestCertificates(request));
        port.server.replaceIdentity(identity.replica);
        return identity.validity;
      },
      onFailure: (error) =>
        logger.warn({ problem: String(error) }, "cannot renew this replica's certificate"),
    },
    identity.validity,
  );
}
