/** What has ended with a revoked site, and what a thief of its box has (ADR 0016). */
import { isAllowed, type Principal } from '../../../core/access/principal.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import { siteLimits } from '../../../core/model/sites/limits.ts';
import { joinSitePath } from '../../../core/model/sites/site-path.ts';
import { subjectOf } from '../../../core/orchestrator/children/children.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { hasPresented } from './card-tokens.ts';
import type { SiteView } from './schema.ts';
import { isWildcard, listSentSecrets } from './sent-secrets.ts';
import { SiteIndex } from './site-index.ts';

type SiteExposure = NonNullable<SiteView['exposure']>;

export function exposureOf(site: SiteView, context: ViewContext): Pick<SiteView, 'exposure'> {
  const { published, state } = context;
  const { name: path, nodes } = site;
  const member = state.children.get(path);
  if (!member?.revokedTokens) return {};
  const secrets = listSentSecrets(state, member, published.secretsOf(path));
  const isFull = secrets.length >= siteLimits.sentSecrets || secrets.some(isWildcard);
  // A restore starts a new epoch, and loses what was assigned after its backup. A migration
  // only adds a suffix to the epoch.
  const isComplete = state.epoch.startsWith(state.firstEpoch) && !isFull;
  const [revokedTokens, disarmedTokens] = [
    [...member.revokedTokens],
    [...(member.disarmedTokens ?? [])],
  ];
  const tokens = [...revokedTokens, ...disarmedTokens];
  const joinedAlike = [...state.children.values()]
    .filter((other) => other !== member && !other.record.isRevoked)
    .filter((other) => tokens.some((id) => hasPresented(other, id)))
    .map((other) => subjectOf(other).replace('cluster/', 'site/'));
  const sitesBelow = [...context.local(SiteIndex).statusesOf(path).keys()].filter(Boolean);
  const membersBelow = [
    ...nodes.flatMap(({ name }) => (name === path ? [] : `node/${joinSitePath(path, name)}`)),
    ...sitesBelow.map((below) => `site/${joinSitePath(path, below)}`),
  ];
  const routes = published.portsOf(path).filter((port) => port.path !== undefined);
  const hosts = [...new Set(routes.flatMap(({ host }) => host ?? []))].sort();
  return {
    exposure: {
      secrets,
      isComplete,
      revokedTokens,
      disarmedTokens,
      joinedAlike,
      membersBelow,
      hosts,
    },
  };
}

export function visibleExposure(exposure: SiteExposure, principal: Principal): SiteExposure {
  const { disarmedTokens, hosts, isComplete, joinedAlike, membersBelow, revokedTokens } = exposure;
  const seesTokens = isAllowed(principal, 'nodes.write');
  return {
    secrets: exposure.secrets.filter(({ level, name }) =>
      isAllowed(principal, 'secrets.read', { namespace: namespaceOf(name), level }),
    ),
    isComplete: isComplete && isAllowed(principal, 'secrets.read'),
    revokedTokens: seesTokens ? revokedTokens : [],
    ...(seesTokens && { disarmedTokens, joinedAlike, membersBelow }),
    ...(isAllowed(principal, 'services.read') && { hosts }),
  };
}
