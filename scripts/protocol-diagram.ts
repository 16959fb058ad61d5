/** Draws a protocol between processes as a sequence diagram for Mermaid. */
import {
  type Block,
  type Protocol,
  partsOf,
  projections,
} from '../src/features/micro-clouds/core/protocol/protocol.ts';

/** How the first branch of a block begins, and how the others do. */
const KEYWORDS: Readonly<Record<Block['type'], readonly [string, string]>> = {
  choice: ['alt', 'else'],
  loop: ['loop', ''],
  parallel: ['par', 'and'],
  attempt: ['critical attempt', 'option timeout'],
};

export function sequenceDiagram(protocol: Protocol): string {
  const participants = Object.keys(projections(protocol));
  const everybody = `${participants.at(0)},${participants.at(-1)}`;
  return ['sequenceDiagram', ...linesOf(protocol, everybody)].join('\n');
}

function linesOf(protocol: Protocol, everybody: string): readonly string[] {
  const lines = protocol.flatMap((step) => {
    if (step === 'again') return [`Note over ${everybody}: again`];
    if (typeof step === 'string') {
      const { from, to, label, connects, repeats } = partsOf(step);
      return [
        `${from}->>${to}: ${connects ? 'connect: ' : ''}${label}${repeats ? ' (can repeat)' : ''}`,
      ];
    }
    const [first, other] = KEYWORDS[step.type];
    const branches = step.branches.flatMap((branch, index) => [
      index === 0 ? first : other,
      ...linesOf(branch, everybody),
    ]);
    return [...branches, 'end'];
  });
  return lines.map((line) => `  ${line}`);
}
