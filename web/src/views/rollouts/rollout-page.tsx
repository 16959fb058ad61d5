/** One rollout: its state, the buttons that steer it, and its sites by wave. */
import { namespaceOf } from '../../../../src/core/base/namespaces.ts';
import type { RolloutView } from '../../../../src/core/model/rollouts/view-schema.ts';
import { ActionButton } from '../../actions/action-dialog.tsx';
import { steerRollout } from '../../actions/actions.ts';
import { usePolling } from '../../api/use-polling.ts';
import { Age } from '../../components/age.tsx';
import { Badge } from '../../components/badge.tsx';
import { Facts, Page } from '../../components/page.tsx';
import { ErrorNotice, Loading, StateNotice } from '../../components/states.tsx';
import { href, query } from '../../state/router.ts';
import { may } from '../../state/user.ts';
import { Missing } from '../missing.tsx';
import { releaseCondition, versionWithCommit } from './rollouts.ts';
import { UpdatedSites, WaveGrid } from './wave-grid.tsx';

const POLL_MS = 1_000;

export function RolloutPage({ name }: { readonly name: string }) {
  const filter = query.value.get('kind') === 'Service' ? '?kind=Service' : '';
  const path = `/v1/rollouts/${encodeURIComponent(name)}${filter}`;
  const { error, value: rollout } = usePolling<RolloutView>(path, POLL_MS);
  if (error?.code === 'not_found') return <Missing noun="rollout" name={name} view="rollouts" />;
  const title = `Rollout of ${rollout?.name ?? name}`;
  if (!rollout)
    return <Page title={title}>{error ? <ErrorNotice error={error} /> : <Loading />}</Page>;
  const { isUrgent, kind, reason, startedAtMs, waves } = rollout;
  const condition = releaseCondition(rollout);
  const facts = {
    [kind]: <a href={href(`${kind.toLowerCase()}s`, rollout.name)}>{rollout.name}</a>,
    Version: versionWithCommit(rollout),
    'Sites updated': <UpdatedSites sites={waves.flatMap(({ sites }) => sites)} />,
    Started: (
      <>
        <Age sinceMs={startedAtMs} /> ago
      </>
    ),
    'Maintenance windows': isUrgent && 'ignored',
  };
  return (
    <Page title={title} badge={<Badge {...condition} />} actions={<RolloutActions {...rollout} />}>
      <ErrorNotice error={error} />
      <div role="status">
        <StateNotice {...condition} subject="This rollout" reason={reason} />
      </div>
      <Facts facts={facts} />
      <WaveGrid waves={waves} />
    </Page>
  );
}

function RolloutActions(rollout: RolloutView) {
  const { kind, name, state, version } = rollout;
  const isStopped = state === 'paused' || state === 'halted';
  const isRunning = state === 'progressing' || state === 'awaiting-approval';
  if (!may('services.write', namespaceOf(name))) return null;
  const effects = {
    Promote: isRunning && describePromotion(rollout),
    Pause:
      isRunning &&
      'Sites that have not activated the version keep their current one, unless they went offline after their release.',
    Resume: isStopped && 'The rollout continues, and accepts the failures so far.',
    Abort:
      (isRunning || isStopped) &&
      'All sites return to the last version that worked, without waiting for their maintenance windows. Data in volumes is not rolled back.',
  };
  // The key closes a dialog when the rollout moves on, so that it cannot approve another wave.
  return Object.entries(effects).map(
    ([verb, effect]) =>
      effect && (
        <ActionButton
          key={`${version} ${effect}`}
          verb={verb}
          subject={`the rollout of ${name}`}
          action={steerRollout(verb.toLowerCase(), kind, name)}
          isDestructive={verb === 'Abort'}
        >
          <p>{effect}</p>
        </ActionButton>
      ),
  );
}

function describePromotion({ state, waves }: RolloutView): string | false {
  const wave = waves.find((one) => one.state !== 'complete');
  if (wave?.state === 'awaiting-approval') return `Wave ${wave.name} gets the version.`;
  if (state === 'awaiting-approval') return 'The remaining instances are replaced.';
  if (wave?.state === 'soaking') return `The soak time of wave ${wave.name} ends now.`;
  const isIdle = wave?.sites.every((site) =>
    ['active', 'failed', 'offline', 'skipped'].includes(site.state),
  );
  return (
    waves.length > 1 &&
    isIdle === true &&
    `Wave ${wave?.name} ends without its offline, skipped or failed sites.`
  );
}
