/** Revokes or removes a site that has joined, or removes the declaration of one that has not. */
import { useState } from 'preact/hooks';
import type { SiteView } from '../../../../src/services/sites/core/schema.ts';
import { ActionDialog, type Closable, DialogButton } from '../../actions/action-dialog.tsx';
import { deleteSite, removeSite, revokeSite } from '../../actions/actions.ts';
import { may } from '../../state/user.ts';

export function RemoveSiteButton({ site }: { readonly site: SiteView }) {
  if (!may(site.state === 'never-connected' ? 'system.write' : 'nodes.write')) return null;
  return (
    <DialogButton label="Remove">
      {(close) => <RemoveDialog site={site} onClose={close} />}
    </DialogButton>
  );
}

function RemoveDialog({ site, onClose }: Closable & { readonly site: SiteView }) {
  const { name, isDeclared } = site;
  // A site that joins while the dialog is open must not change what the button does.
  const [hasJoined] = useState(site.state !== 'never-connected');
  const [typed, setTyped] = useState('');
  const [acceptsLoss, setAcceptsLoss] = useState(false);
  const action = hasJoined ? removeSite(name, acceptsLoss) : deleteSite(name);
  return (
    <ActionDialog
      verb="Remove"
      subject={`site ${name}`}
      action={typed.trim() === name ? action : null}
      isDestructive
      onClose={onClose}
    >
      <p>
        {hasJoined
          ? 'The site can no longer connect, and needs a new token to join again.'
          : 'This deletes the labels and values that were declared for the site.'}
        {hasJoined && isDeclared && ' Its labels and values are kept for a replacement.'}
      </p>
      <NameField name={name} onTyped={setTyped} />
      {hasJoined && (
        <label class="choice">
          <input
            type="checkbox"
            checked={acceptsLoss}
            onChange={({ currentTarget }) => setAcceptsLoss(currentTarget.checked)}
          />
          Accept the loss of the data in its volumes
        </label>
      )}
    </ActionDialog>
  );
}

export function RevokeSiteButton({ site }: { readonly site: SiteView }) {
  if (site.state === 'never-connected' || !may('nodes.write')) return null;
  return (
    <DialogButton label="Revoke">
      {(close) => <RevokeDialog name={site.name} onClose={close} />}
    </DialogButton>
  );
}

function RevokeDialog({ name, onClose }: Closable & { readonly name: string }) {
  const [typed, setTyped] = useState('');
  return (
    <ActionDialog
      verb="Revoke"
      subject={`site ${name}`}
      action={typed.trim() === name ? revokeSite(name) : null}
      isDestructive
      onClose={onClose}
    >
      <p>
        The site can no longer connect, and needs a new token to join again. Its services and
        backups are kept for a replacement. Its automatic certificates are replaced, and other boxes
        with the enrolment token on its card will wait for your approval.
      </p>
      <NameField name={name} onTyped={setTyped} />
    </ActionDialog>
  );
}

export function NameField({
  name,
  onTyped,
}: {
  readonly name: string;
  onTyped(text: string): void;
}) {
  return (
    <label>
      Type {name} to confirm
      <input
        autofocus
        autocapitalize="none"
        onInput={({ currentTarget }) => onTyped(currentTarget.value)}
      />
    </label>
  );
}
