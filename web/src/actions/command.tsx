/** Shows the command equivalent to an action, for the cluster that the page shows. */
import './actions.css';
import { useState } from 'preact/hooks';
import { clusterPath } from '../state/router.ts';
import { commandLine } from './actions.ts';

export function Command({ words }: { readonly words: readonly string[] }) {
  const line = commandLine(words, clusterPath.value);
  const [copied, setCopied] = useState('');
  // Ignore clipboard errors, because the user can still click on the text to select all of it.
  const copy = () =>
    navigator.clipboard.writeText(line).then(
      () => setCopied(line),
      () => undefined,
    );
  return (
    <div class="command">
      <code>{line}</code>
      <button type="button" class="quiet" onClick={copy}>
        {copied === line ? 'Copied' : 'Copy'}
      </button>
    </div>
  );
}
