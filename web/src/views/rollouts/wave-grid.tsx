/** The waves of a rollout, with one mark for each site. The table of sites has the details. */
import './rollouts.css';
import { formatAge } from '../../../../src/cli/output/age.ts';
import type { RolloutSiteView } from '../../../../src/core/model/rollouts/view-schema.ts';
import { Badge, HealthIcon } from '../../components/badge.tsx';
import { Meter } from '../../components/meter.tsx';
import { nowMs } from '../../state/clock.ts';
import { type RolloutWave, rolloutCondition, sortByAttention } from './rollouts.ts';

/** The type keeps this equal to the schema's constant, whose import would also load zod. */
export const NOT_UPDATED: typeof import('../../../../src/core/model/rollouts/view-schema.ts').NOT_UPDATED =
  'not updated';

export function WaveSection({ name, sites, state, untilMs }: RolloutWave) {
  const title = name === NOT_UPDATED ? 'Not updated' : `Wave ${name}`;
  return (
    <section class="card wave" aria-label={title}>
      <div class="wave-head">
        <h2>{title}</h2>
        {name !== NOT_UPDATED && (
          <>
            <Badge {...rolloutCondition({ state })} />
            {untilMs && (
              <span role="timer">
                <TimeLeft untilMs={untilMs} /> left
              </span>
            )}
            <UpdatedSites sites={sites} />
          </>
        )}
      </div>
      <SiteMarks sites={sites} />
    </section>
  );
}

function SiteMarks({ sites }: Pick<RolloutWave, 'sites'>) {
  const states = new Set(sortByAttention(sites).map(({ state }) => state));
  return (
    <div class="wave-sites">
      <div class="wave-marks" aria-hidden="true">
        {sites.map(({ name, reason, state }) => {
          const { health } = rolloutCondition({ state });
          return (
            <span key={name} class={health} title={`${name}: ${state}\n${reason}`}>
              <HealthIcon health={health} />
            </span>
          );
        })}
      </div>
      <div class="site-services">
        {[...states].map((state) => (
          <Badge
            key={state}
            {...rolloutCondition({ state })}
            label={`${sites.filter((one) => one.state === state).length} ${state}`}
          />
        ))}
      </div>
    </div>
  );
}

export function SiteReason({ hold, reason, untilMs }: RolloutSiteView) {
  if (!untilMs) return reason;
  return (
    <>
      {reason} ({hold === 'lock' ? 'for at most' : 'in'} <TimeLeft untilMs={untilMs} />)
    </>
  );
}

/** A component of its own, so that the clock does not redraw the whole grid each second. */
function TimeLeft({ untilMs }: { readonly untilMs: number }) {
  return formatAge(untilMs - nowMs.value);
}

export function UpdatedSites({ sites }: Pick<RolloutWave, 'sites'>) {
  const active = sites.filter(({ state }) => state === 'active').length;
  return (
    <Meter ratio={active / sites.length} isProgress>
      {active} of {sites.length}
    </Meter>
  );
}
