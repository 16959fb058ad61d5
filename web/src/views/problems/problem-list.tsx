/** The list of problems at the top of a page. */
import './problems.css';
import { useState } from 'preact/hooks';
import { Badge, HealthIcon } from '../../components/badge.tsx';
import type { OpenProblem } from './problems.ts';

const PROBLEMS_SHOWN = { atFirst: 4, atMost: 200 };

export function ProblemList({ problems }: { readonly problems: readonly OpenProblem[] }) {
  const [limit, setLimit] = useState(PROBLEMS_SHOWN.atFirst);
  const hidden = problems.length - limit;
  if (problems.length === 0) return null;
  return (
    <ul class="problems" aria-label="Problems">
      {problems.slice(0, limit).map(({ subject, health, title, detail, href }) => (
        <li key={subject} class={health}>
          <a href={href}>
            <HealthIcon health={health} />
            <strong>{title}</strong> <span class="muted">{detail}</span>
          </a>
        </li>
      ))}
      {hidden > 0 && (
        <li>
          <button
            type="button"
            class="quiet"
            onClick={() => setLimit(limit + PROBLEMS_SHOWN.atMost)}
          >
            {hidden} more
          </button>
        </li>
      )}
    </ul>
  );
}

/** The number of problems, in the colour of the worst. `problems` must be ordered worst first. */
export function ProblemCount({ problems }: { readonly problems: readonly OpenProblem[] }) {
  const [worst] = problems;
  const count = `${problems.length} ${problems.length === 1 ? 'problem' : 'problems'}`;
  return <Badge health={worst?.health ?? 'good'} label={worst ? count : 'No problems'} />;
}
