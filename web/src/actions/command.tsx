/** Shows the command equivalent to an action, for the cluster that the page shows. */
import './actions.css';
import { useState } from 'preact/hooks';
import { clusterPath } from '../state/router.ts';
import { commandLine } from './actions.ts';

interface CommandProps {
  readonly words: readonly string[];
  /** The path of the site that the command is for. Defaults to the one that the page shows. */
  readonly at?: readonly string[];
}

export function Command({ words, at = clusterPath.value }: CommandProps) {
  const line = commandLine(words, at);
  const [copied, setCopied] = useState('');
  // Ignore clipboard errors, because the user can still click on the text to select all of it.
  const copy = () =>
    navigator.clipboard.writeText(line).then(
      () => setCopied(line),
      () => undefined,
    );
  return (
    <div class="command">
      <code>
        {line.split(' ').map((word, at) => [at > 0 && ' ', <span key={at}>{word}</span>])}
      </code>
      <button type="button" class="quiet" onClick={copy}>
        {copied === line ? 'Copied' : 'Copy'}
      </button>
    </div>
  );
}
