/** A wide dialog whose code is loaded when it opens. */
import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { Dialog } from '../components/dialog.tsx';
import { Loading, NotLoaded } from '../components/states.tsx';
import type { Closable } from './action-dialog.tsx';

interface LazyDialogProps<Module> extends Closable {
  readonly title: string;
  readonly load: () => Promise<Module>;
  readonly children: (module: Module) => ComponentChildren;
}

export function LazyDialog<Module>({ title, load, onClose, children }: LazyDialogProps<Module>) {
  const [content, setContent] = useState<ComponentChildren>(<Loading />);
  useEffect(() => {
    load().then(
      (module) => setContent(children(module)),
      () => setContent(<NotLoaded />),
    );
  }, []);
  return (
    <Dialog title={title} onClose={onClose} isWide>
      {content}
    </Dialog>
  );
}
