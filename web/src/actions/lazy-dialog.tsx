/** A wide dialog whose code is loaded when it opens. */
import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { Dialog } from '../components/dialog.tsx';
import { Loading, Notice } from '../components/states.tsx';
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
      () =>
        setContent(
          <Notice health="bad" title="This part of the page cannot be loaded">
            The connection was lost, or the orchestrator was upgraded. Reload the page.
          </Notice>,
        ),
    );
  }, []);
  return (
    <Dialog title={title} onClose={onClose} isWide>
      {content}
    </Dialog>
  );
}
