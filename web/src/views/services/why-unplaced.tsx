/** Says why instances have no node, and what the user can do. */
import type { InstanceView } from '../../../../src/core/model/views/views.ts';
import { Age } from '../../components/age.tsx';
import { Notice } from '../../components/states.tsx';
import { children, chosen } from '../../state/live.ts';
import { clusterHref, nameAtSite, nodeHref } from '../../state/places.ts';
import { href } from '../../state/router.ts';
import { groupInstances } from './sites.ts';
import { groupRefusals, isUnplaced, type RefusalGroup } from './unplaced.ts';

const NOTICES_SHOWN = 3;
const REFUSALS_SHOWN = 5;

/** One notice for each service with instances that are not placed. */
export function UnplacedServices() {
  const waiting = groupInstances(
    chosen.instances.value.filter(isUnplaced),
    ({ service }) => service,
  );
  const more = waiting.length - NOTICES_SHOWN;
  return (
    <>
      {waiting.slice(0, NOTICES_SHOWN).map(({ key, instances }) => (
        <Notice key={key} health="warning" title={countUnplaced(instances, ` of ${key}`)}>
          {instances[0]?.reason}. <a href={href('services', key)}>See why, and what to do</a>
        </Notice>
      ))}
      {more > 0 && (
        <Notice health="warning" title={`${more} more services have instances without a node`} />
      )}
    </>
  );
}

/** Explains why these instances are unplaced. They must all belong to the same service. */
export function WhyUnplaced({ instances }: { readonly instances: readonly InstanceView[] }) {
  const byReason = groupInstances(instances.filter(isUnplaced), ({ reason }) => reason);
  return (
    <>
      {byReason.slice(0, NOTICES_SHOWN).map(({ key, instances }) => (
        <Notice key={key} health="warning" title={countUnplaced(instances)}>
          {instances[0] && <Explanation instance={instances[0]} />}
        </Notice>
      ))}
    </>
  );
}

function countUnplaced({ length }: readonly InstanceView[], of = ''): string {
  return `${length} ${length === 1 ? `instance${of} is` : `instances${of} are`} not placed`;
}

function Explanation({ instance }: { readonly instance: InstanceView }) {
  const { id, child, reason, refusals, sinceMs } = instance;
  return (
    <div class="explanation">
      <p>
        <a href={href('instances', id)}>{id}</a> has been waiting for <Age sinceMs={sinceMs} />
        {refusals.length === 0 && `: ${reason}`}. It starts as soon as a node can take it.
      </p>
      {groupRefusals(refusals).map((group) => (
        <Refusals key={group.kind} {...group} />
      ))}
      {child !== null && instance.node === '' && (
        <p>
          <a href={href('services', nameAtSite(child, instance.service), [child])}>
            See why {child} has no node for it
          </a>
        </p>
      )}
      {child === null && children.value.length === 0 && (
        <p>
          <strong>What to do: </strong>
          Add a node. <code>tendril token create</code> prints the command for it.
        </p>
      )}
    </div>
  );
}

function Refusals({ advice, refusals }: RefusalGroup) {
  const more = refusals.length - REFUSALS_SHOWN;
  const hrefOf = (name: string) =>
    children.value.some((one) => one.name === name && one.kind === 'cluster')
      ? clusterHref(name)
      : nodeHref(name);
  return (
    <div>
      <ul>
        {refusals.slice(0, REFUSALS_SHOWN).map(({ child, detail }) => (
          <li key={child}>
            <a href={hrefOf(child)}>{child}</a>{' '}
            {detail.replace(/^needs /, 'has no capacity: the instance needs ')}
          </li>
        ))}
        {more > 0 && <li>and {more.toLocaleString('en')} more</li>}
      </ul>
      {advice && (
        <p>
          <strong>What to do: </strong>
          {advice}
        </p>
      )}
    </div>
  );
}
