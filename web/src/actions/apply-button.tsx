/** Opens the dialog for manifests, whose parser and schemas are a large part of the page. */
import type { ServiceView } from '../../../src/core/model/views.ts';
import { DialogButton } from './action-dialog.tsx';
import { LazyDialog } from './lazy-dialog.tsx';

/** `service`: the dialog starts with its manifest. */
export function ApplyButton({ service }: { readonly service?: ServiceView }) {
  return (
    <DialogButton label={service ? 'Edit' : 'Apply a file'} isPrimary={!service}>
      {(close) => (
        <LazyDialog
          title={service ? `Edit ${service.name}` : 'Apply a file'}
          load={() => import('./apply-form.tsx')}
          onClose={close}
        >
          {({ ApplyForm }) => <ApplyForm service={service} onClose={close} />}
        </LazyDialog>
      )}
    </DialogButton>
  );
}
