/** The DNS server of a replica, through which users find services. */
import type { NameServer } from '../../../adapters/dns/records.ts';
import { DnsServer } from '../../../adapters/dns/server.ts';
import { DnsZone } from '../../../adapters/dns/zone.ts';
import { withoutBrackets } from '../../../core/base/urls.ts';
import type { Orchestrator } from '../../../core/orchestrator/orchestrator.ts';
import type { Logger } from '../../../ports/logger.ts';
import type { UserPositions } from '../../../ports/user-positions.ts';
import { RejectionLog } from '../../../server/orchestrator/rejection-log.ts';
import type { Subsystem } from '../../../server/subsystem.ts';
import { parseListen } from '../../../server/up/listen.ts';
import type { Profile } from '../../../server/up/profile.ts';
import type { DnsSettings } from './dns-settings.ts';
import { ServiceDirectories, type ServiceDirectoriesComponents } from './service-directories.ts';

export interface DnsComponents extends ServiceDirectoriesComponents {
  readonly logger: Logger;
  readonly core: ServiceDirectoriesComponents['core'] & Pick<Orchestrator, 'state'>;
  readonly positions: UserPositions | null;
}

export function createDns(
  components: DnsComponents,
  { listen, zone }: DnsSettings,
  { leadership = 'standing', parent }: Profile,
): Subsystem {
  const { clock, core, group, logger, positions } = components;
  // Replicas that have joined a cluster learn about its parent from the log.
  const hasParent = () => parent !== null || core.state.upstream !== null;
  const challenges = () => {
    const { state } = core;
    const values = state.queries.flatMap((feature) => feature.dnsChallenges?.(state) ?? []);
    // A leaderless replica may have missed the entry, and a site lacks its parent's challenges.
    const isCutOff = leadership === 'standing' && !core.leads && group.leader === null;
    return values.length === 0 && (isCutOff || hasParent()) ? null : values;
  };
  // A separate log, so that a flood of queries from unauthenticated clients cannot hide other
  // refusals.
  const rejections = new RejectionLog(clock, logger);
  const createServer = () =>
    new DnsServer(
      {
        clock,
        zone: new DnsZone(
          {
            services: new ServiceDirectories(components, leadership),
            positions,
            nameServers: () => nameServersIn(core.state),
            hasParent,
            challenges,
          },
          zone,
        ),
        onProblem: (problem, address) => rejections.add(problem, address),
      },
      parseListen(listen),
    );
  let server: DnsServer | undefined;
  return {
    start: async () => {
      server = createServer(); // a start may be retried, and a server that has failed is closed
      const port = await server.open();
      logger.info({ zone, port }, 'answering DNS queries');
    },
    stop: () => server?.close(),
  };
}

/** All replicas of the orchestrator, because each of them can respond to queries. */
function nameServersIn({ replicas }: Orchestrator['state']): readonly NameServer[] {
  return [...replicas.values()].map(({ name, url }) => ({
    name,
    host: withoutBrackets(new URL(url).hostname),
  }));
}
