/**
 * The button that opens the manifest dialog. The dialog is loaded on demand, because its editor,
 * parser and schemas are large.
 */
import type { Permission } from '../../../src/core/access/permissions.ts';
import { namespaceOf } from '../../../src/core/base/namespaces.ts';
import type { ServiceView } from '../../../src/core/model/views/views.ts';
import { chosenNamespace, namespaceOfManifests } from '../state/namespace.ts';
import { may } from '../state/user.ts';
import { DialogButton } from './action-dialog.tsx';
import { LazyDialog } from './lazy-dialog.tsx';

interface ApplyButtonProps {
  /** The permission needed to apply the kind of resource that the view shows. */
  readonly needs: Permission;
  /** The service whose manifest prefills the dialog. */
  readonly service?: ServiceView;
}

export function ApplyButton({ needs, service }: ApplyButtonProps) {
  const namespace = service ? namespaceOf(service.name) : namespaceOfManifests.value;
  if (!may(needs, service || chosenNamespace.value ? namespace : undefined)) return null;
  return (
    <DialogButton label={service ? 'Edit' : 'Apply a file'} isPrimary={!service}>
      {(close) => (
        <LazyDialog
          title={service ? `Edit ${service.name}` : 'Apply a file'}
          load={() => Promise.all([import('./apply-form.tsx'), import('../editor/editor.ts')])}
          onClose={close}
        >
          {([{ ApplyForm }, { openEditor }]) => (
            <ApplyForm
              openEditor={openEditor}
              namespace={namespace}
              service={service}
              onClose={close}
            />
          )}
        </LazyDialog>
      )}
    </DialogButton>
  );
}
