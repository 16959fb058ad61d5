/** The latest rollout of an application or a service: its state, its buttons and its waves. */
import { namespaceOf } from '../../../../src/core/base/namespaces.ts';
import type { RolloutView } from '../../../../src/core/model/rollouts/view-schema.ts';
import { ActionButton } from '../../actions/action-dialog.tsx';
import { steerRollout } from '../../actions/actions.ts';
import { OutcomeNotice, reportOutcome } from '../../actions/outcome.tsx';
import { type PolledResponse, usePolling } from '../../api/use-polling.ts';
import { Age } from '../../components/age.tsx';
import { Badge } from '../../components/badge.tsx';
import { Facts, Section } from '../../components/page.tsx';
import { ErrorNotice } from '../../components/states.tsx';
import { may } from '../../state/user.ts';
import { describeVersion, releaseCondition } from './rollouts.ts';
import { UpdatedSites, WaveSection } from './wave-grid.tsx';

const POLL_MS = 1_000;

/** `name` is null for a subject whose rollout is not steered here. */
export function useRollout(kind: RolloutView['kind'], name: string | null) {
  const path = name && `/v1/rollouts/${encodeURIComponent(name)}?kind=${kind}`;
  return usePolling<RolloutView>(path, POLL_MS);
}

export function RolloutSection({ error, value: rollout }: PolledResponse<RolloutView>) {
  return (
    <>
      <OutcomeNotice />
      {error?.code !== 'not_found' && <ErrorNotice error={error} />}
      {rollout && (
        <Section title="Rollout" actions={<RolloutActions {...rollout} />}>
          <Facts facts={factsOf(rollout)} />
          {rollout.state !== 'complete' &&
            rollout.waves.map((wave) => <WaveSection key={wave.name} {...wave} />)}
        </Section>
      )}
    </>
  );
}

function factsOf(rollout: RolloutView) {
  const { isUrgent, reason, startedAtMs, waves } = rollout;
  const sites = waves.flatMap((wave) => wave.sites);
  return {
    State: (
      <span role="status">
        <Badge {...releaseCondition(rollout)} />
      </span>
    ),
    Version: describeVersion(rollout),
    'Sites updated': sites.length > 0 && <UpdatedSites sites={sites} />,
    Started: (
      <>
        <Age sinceMs={startedAtMs} /> ago
      </>
    ),
    'Maintenance windows': isUrgent && 'ignored',
    Reason: reason,
  };
}

interface SteeringTexts {
  readonly verb: string;
  /** What the action will do. */
  readonly effect: string;
  readonly changed: string;
  readonly unchanged: string;
}

function RolloutActions(rollout: RolloutView) {
  const { actions, kind, name, version } = rollout;
  if (!may('services.write', namespaceOf(name))) return null;
  const all: readonly SteeringTexts[] = [
    { verb: 'Promote', ...describePromotion(rollout), unchanged: 'It was already promoted.' },
    {
      verb: 'Pause',
      effect:
        'Sites that have not activated the version keep their current one, unless they went offline after their release.',
      changed: `The rollout of version ${version} is paused.`,
      unchanged: 'The rollout was already paused.',
    },
    {
      verb: 'Resume',
      effect: 'The rollout continues, and accepts the failures so far.',
      changed: `The rollout of version ${version} continues.`,
      unchanged: 'The rollout was neither paused nor halted.',
    },
    {
      verb: 'Abort',
      effect:
        'All sites return to the last version that worked, without waiting for their maintenance windows. Data in volumes is not rolled back.',
      changed: `Version ${version} is aborted. Sites return to the last version that worked.`,
      unchanged: 'The rollout was already rolled back.',
    },
  ];
  // An orchestrator of an earlier release lists no actions, and refuses those that do not apply.
  const offered = all.filter(
    ({ verb }) => actions?.some((one) => one === verb.toLowerCase()) ?? true,
  );
  // The key closes a dialog when the rollout moves on, so that it cannot approve another wave.
  return offered.map(({ changed, effect, unchanged, verb }) => (
    <ActionButton
      key={`${version} ${effect}`}
      verb={verb}
      subject={`the rollout of ${name}`}
      action={steerRollout(verb.toLowerCase(), kind, name)}
      onDone={reportOutcome(changed, unchanged)}
      isDestructive={verb === 'Abort'}
    >
      <p>{effect}</p>
    </ActionButton>
  ));
}

function describePromotion({ state, version, waves }: RolloutView) {
  const wave = waves.find((one) => one.state !== 'complete');
  const said = (text: string) => ({ effect: text, changed: text });
  if (wave?.state === 'awaiting-approval')
    return said(`Wave ${wave.name} gets version ${version}.`);
  if (state === 'awaiting-approval') return said('The remaining instances are replaced.');
  if (wave?.state === 'soaking') return said(`The soak time of wave ${wave.name} ends now.`);
  return said(`Wave ${wave?.name} ends without its offline, skipped or failed sites.`);
}
