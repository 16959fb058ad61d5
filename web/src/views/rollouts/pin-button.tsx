/** Pins a site to a version of an application or a service, or unpins it. */
import { useState } from 'preact/hooks';
import { namespaceOf } from '../../../../src/core/base/namespaces.ts';
import type {
  RolloutSiteView,
  RolloutView,
} from '../../../../src/core/model/rollouts/view-schema.ts';
import {
  ActionButton,
  ActionDialog,
  type Closable,
  DialogButton,
} from '../../actions/action-dialog.tsx';
import { pinSite } from '../../actions/actions.ts';
import { reportOutcome } from '../../actions/outcome.tsx';
import { type NumberedHistory, VersionSelect } from '../../actions/rollback-dialog.tsx';
import { may } from '../../state/user.ts';

interface PinProps {
  readonly rollout: RolloutView;
  readonly site: RolloutSiteView;
  readonly history: NumberedHistory;
}

export function mayPin({ actions, name }: RolloutView): boolean {
  return actions?.includes('pin') === true && may('services.write', namespaceOf(name));
}

export function PinButton(props: PinProps) {
  const { kind, name, version } = props.rollout;
  const { name: site, pinnedTo } = props.site;
  if (pinnedTo === undefined)
    return (
      <DialogButton label="Pin">{(close) => <PinDialog {...props} onClose={close} />}</DialogButton>
    );
  return (
    <ActionButton
      verb="Unpin"
      subject={`${name} at ${site}`}
      action={pinSite(kind, name, site)}
      onDone={reportOutcome(`${site} follows the rollout again.`, `${site} was not pinned.`)}
    >
      <p>
        {site} is pinned to version {pinnedTo}. It follows the rollout of version {version} again.
      </p>
    </ActionButton>
  );
}

function PinDialog({ history, onClose, rollout: { kind, name }, site }: PinProps & Closable) {
  // An offline site may have switched since its last report.
  const isKnown = site.state !== 'offline' && history.some((one) => one.version === site.version);
  const [version, setVersion] = useState((isKnown && site.version) || 0);
  return (
    <ActionDialog
      verb="Pin"
      subject={`${name} at ${site.name}`}
      action={version ? pinSite(kind, name, site.name, version) : null}
      onDone={reportOutcome(
        `${site.name} is pinned to version ${version}.`,
        `${site.name} was already pinned to version ${version}.`,
      )}
      onClose={onClose}
    >
      <VersionSelect history={history} value={version} onChange={setVersion} />
      <p class="muted">
        The site stays on this version until you unpin it. Data is not rolled back.
      </p>
    </ActionDialog>
  );
}
