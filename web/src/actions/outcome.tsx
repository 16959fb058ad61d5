/** Says what an action did, after its dialog has closed. */
import './actions.css';
import { signal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { ApplyOutcome } from '../../../src/api/schemas.ts';
import { Notice } from '../components/states.tsx';
import { route } from '../state/router.ts';

const outcome = signal<{ readonly isChange: boolean; readonly text: string } | null>(null);

/** Returns the `onDone` of a dialog. The orchestrator's response selects one of the sentences. */
export function reportOutcome(changed: string, unchanged: string) {
  return (response: unknown): void => {
    // The cast is safe, because the route of each such action responds with an outcome.
    const isChange = (response as ApplyOutcome).effect !== 'unchanged';
    outcome.value = { isChange, text: isChange ? changed : unchanged };
  };
}

function dismiss(): void {
  outcome.value = null;
}

/** Stays in a corner of the window, because the action's button may be far down the page. */
export function OutcomeNotice() {
  useEffect(() => dismiss, [route.value]);
  const { isChange, text } = outcome.value ?? {};
  return (
    <div class="outcome" role="status" aria-label="Result">
      {text && (
        <>
          <Notice health={isChange ? 'good' : 'idle'} title={isChange ? 'Done' : 'Nothing changed'}>
            {text}
          </Notice>
          <button type="button" class="quiet dialog-close" aria-label="Dismiss" onClick={dismiss}>
            ×
          </button>
        </>
      )}
    </div>
  );
}
