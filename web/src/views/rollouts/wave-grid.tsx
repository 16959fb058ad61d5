/**
 * The sites of a rollout by wave. A small wave has a tile with the reason for each site. A large
 * wave has one mark for each site, and a table has the details.
 */
import './rollouts.css';
import { formatAge } from '../../../../src/cli/output/age.ts';
import type { RolloutSiteView } from '../../../../src/core/model/rollouts/view-schema.ts';
import { Badge, HealthIcon } from '../../components/badge.tsx';
import { stateColumn } from '../../components/columns.tsx';
import { Meter } from '../../components/meter.tsx';
import { Section } from '../../components/page.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { nowMs } from '../../state/clock.ts';
import { findSite } from '../../state/places.ts';
import { href } from '../../state/router.ts';
import {
  type RolloutWave,
  rolloutCondition,
  sortByAttention,
  versionWithCommit,
} from './rollouts.ts';

const TILES_MAX = 24;
/** The type keeps this equal to the schema's constant, whose import would also load zod. */
const NOT_UPDATED: typeof import('../../../../src/core/model/rollouts/view-schema.ts').NOT_UPDATED =
  'not updated';

type WaveSiteRow = RolloutSiteView & { readonly wave: string };

const COLUMNS: readonly TableColumn<WaveSiteRow>[] = [
  { title: 'Site', value: ({ name }) => name, cell: (site) => <SiteLink {...site} /> },
  { title: 'Wave', isOptional: true, value: ({ wave }) => wave },
  stateColumn<WaveSiteRow>(rolloutCondition),
  { title: 'Version', width: '7.5rem', isOptional: true, value: versionWithCommit },
  {
    title: 'Reason',
    width: '48%',
    wraps: true,
    value: ({ reason }) => reason,
    cell: (site) => <SiteReason {...site} />,
  },
];

export function WaveGrid({ waves }: { readonly waves: readonly RolloutWave[] }) {
  const rows = waves.flatMap(({ name, sites }) => sites.map((site) => ({ ...site, wave: name })));
  return (
    <>
      {waves.map((wave) => (
        <WaveSection key={wave.name} {...wave} />
      ))}
      {waves.some(({ sites }) => sites.length > TILES_MAX) && (
        <Section title="Sites">
          <Table
            label="sites"
            rows={sortByAttention(rows)}
            columns={COLUMNS}
            keyOf={({ name }) => name}
            isPaged
          />
        </Section>
      )}
    </>
  );
}

function WaveSection({ name, sites, state, untilMs }: RolloutWave) {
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
      {sites.length > TILES_MAX ? (
        <SiteMarks sites={sites} />
      ) : (
        <ul class="wave-tiles">
          {sites.map((site) => (
            <SiteTile key={site.name} {...site} />
          ))}
        </ul>
      )}
    </section>
  );
}

function SiteTile(site: RolloutSiteView) {
  const condition = rolloutCondition(site);
  return (
    <li class={condition.health}>
      <strong>
        <SiteLink {...site} />
      </strong>
      <Badge {...condition} />
      {site.version !== null && <p class="muted">runs version {versionWithCommit(site)}</p>}
      {site.reason && (
        <p>
          <SiteReason {...site} />
        </p>
      )}
    </li>
  );
}

function SiteMarks({ sites }: Pick<RolloutWave, 'sites'>) {
  const states = new Set(sortByAttention(sites).map(({ state }) => state));
  return (
    <div class="section">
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

/** The orchestrator's own nodes have no page as a site, and not every user may read sites. */
function SiteLink({ name }: RolloutSiteView) {
  return findSite(name) ? <a href={href('sites', name)}>{name}</a> : name;
}

function SiteReason({ hold, reason, untilMs }: RolloutSiteView) {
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
