/** Searches the logs of all sites, including those of earlier instances. */
import { useState } from 'preact/hooks';
import { parseDurationMs } from '../../../../src/core/base/duration.ts';
import type { LogResult } from '../../../../src/core/model/views/log-search.ts';
import { Command } from '../../actions/command.tsx';
import { useAttempt } from '../../actions/use-attempt.ts';
import { request } from '../../api/client.ts';
import { ErrorNotice, Notice } from '../../components/states.tsx';
import { TextField } from '../../components/text-field.tsx';
import { nowMs } from '../../state/clock.ts';
import { useDraft } from '../../state/draft.ts';
import type { QuestionSubject } from './question-buttons.tsx';

const LINES_SHOWN = 2_000;

export function LogSearchForm({ kind, name }: QuestionSubject) {
  const [pattern] = useDraft(`search ${name}`, '');
  const [since] = useDraft(`search since ${name}`, '1h');
  const [result, setResult] = useState<LogResult | null>(null);
  const { attempt, clearError, error, isBusy } = useAttempt();
  const [grep, agoMs] = [pattern.value, parseDurationMs(since.value.trim())];
  const submit = (event: Event): void => {
    event.preventDefault();
    if (agoMs === null) return;
    const sinceMs = Math.max(0, Math.round(nowMs.peek() - agoMs));
    const query = new URLSearchParams({
      [kind]: name,
      sinceMs: String(sinceMs),
      limit: String(LINES_SHOWN),
      ...(grep && { grep, ignoreCase: 'true' }),
    });
    void attempt(async () => {
      setResult(null);
      setResult(await request<LogResult>(`/v1/logs?${query}`));
    });
  };
  const filter = [...(grep ? ['--grep', grep, '--ignore-case'] : []), '--since', since.value];
  return (
    <form onSubmit={submit} onInput={clearError} aria-busy={isBusy}>
      <TextField label="Pattern" text={pattern} placeholder="error|timeout" autofocus />
      <TextField label="Within the last" text={since} />
      {agoMs === null && <p role="alert">Enter a duration, such as 30m, 12h or 2d.</p>}
      <ErrorNotice error={error} />
      {result && <Matches {...result} />}
      <div class="dialog-foot">
        <Command words={['logs', `${kind}/${name}`, ...filter]} />
        <button type="submit" class="primary" disabled={agoMs === null}>
          Search
        </button>
      </div>
    </form>
  );
}

function Matches({ gaps, isTruncated, lines, unanswered }: LogResult) {
  const text = lines.map(
    ({ atMs, instance, node, site, text }) =>
      `${new Date(atMs).toLocaleString()} ${site || node}/${instance} | ${text}\n`,
  );
  const caveats = [
    ...unanswered.map(({ name, reason }) => `${name} did not answer: ${reason}`),
    ...gaps.map(({ instance, node }) => `${node} has discarded part of the output of ${instance}`),
    ...(isTruncated ? [`Only the newest ${lines.length} lines are shown`] : []),
  ];
  return (
    <>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard scrolls it */}
      <section class="logs" aria-label="Matches" tabIndex={0}>
        <pre>{text.join('') || 'No line matches.'}</pre>
      </section>
      {caveats.length > 0 && (
        <Notice health="warning" title="The result is incomplete">
          {caveats.map((caveat) => (
            <p key={caveat}>{caveat}.</p>
          ))}
        </Notice>
      )}
    </>
  );
}
