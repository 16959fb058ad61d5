/**
 * Generates pages from the code, so that they are always true: docs/reference/cli.md from the help
 * texts, docs/reference/errors.md from the error table, docs/reference/limits.md from the limits
 * and their comments, and docs/explanations/protocols.md from the protocols. test/docs.test.ts
 * compares the pages with the code; `npx vitest run test/docs.test.ts -u` updates them.
 */
import { PassThrough, Readable } from 'node:stream';
import type { Command } from 'commander';
import { buildProgram } from '../src/cli/program.ts';
import type { Shell } from '../src/cli/shell.ts';
import { must } from '../src/core/base/assert.ts';
import { formatDuration } from '../src/core/base/duration.ts';
import { formatBytes } from '../src/core/base/quantity.ts';
import { ERRORS } from '../src/core/model/errors.ts';
import {
  clusterFormation,
  HEALTH_CHECK,
  IDEMPOTENCY_CHECK,
  LIST,
} from '../src/features/micro-clouds/core/protocol/constellations.ts';
import { formationProtocol } from '../src/features/micro-clouds/core/protocol/formation.ts';
import { type Protocol, projections } from '../src/features/micro-clouds/core/protocol/protocol.ts';
import { explore } from '../src/features/micro-clouds/core/protocol/testing/explore.ts';
import { NODE_COMMANDS } from '../src/server/commands.ts';
import { sequenceDiagram } from './protocol-diagram.ts';

export async function cliPage(): Promise<string> {
  const stdout = Object.assign(new PassThrough({ encoding: 'utf8' }), { columns: 100 });
  const program = await buildWholeProgram(stdout);
  const sections = commandsOf(program).map(({ name, command }) => {
    command.outputHelp();
    const help = String(stdout.read()).replace(/\nGlobal options, .*/, '');
    return `## ${name}\n\n\`\`\`text\n${help.trim()}\n\`\`\`\n`;
  });
  return `# Command line

These are the help texts of all commands. \`tendril COMMAND --help\` prints the same. See also: [files and fields](services.md), [how commands find an orchestrator](../how-to/operations.md#contexts), [commands and several replicas](../how-to/replicas.md#clients), [errors](errors.md).

${sections.join('\n')}`;
}

export function buildWholeProgram(stdout: PassThrough = new PassThrough()): Promise<Command> {
  return buildProgram(shellOf(stdout), [], { more: NODE_COMMANDS, whole: true });
}

interface NamedCommand {
  /** `tendril node drain` */
  readonly name: string;
  readonly command: Command;
}

function commandsOf(command: Command, parent = ''): readonly NamedCommand[] {
  const name = `${parent}${command.name()}`;
  const visible = command.commands.filter((sub) => !sub.name().startsWith('_'));
  return [{ name, command }, ...visible.flatMap((sub) => commandsOf(sub, `${name} `))];
}

/** Help texts need only its output. */
function shellOf(stdout: Shell['stdout']): Shell {
  const unused = () => Promise.reject(new Error('a help text needs no machine'));
  return {
    stdin: Readable.from([]),
    stdout,
    stderr: stdout,
    env: {},
    cwd: '/',
    home: '/',
    interrupted: new AbortController().signal,
    software: '',
    nowMs: () => 0,
    dataDirectory: unused,
    isolation: unused,
    python: unused,
    restic: unused,
    latency: unused,
    containers: unused,
    virtualMachines: unused,
  };
}

export function errorsPage(): string {
  const rows = Object.entries(ERRORS).map(
    ([code, { status, message, hint }]) =>
      `| \`${code}\` | ${status} | ${cell(message)} | ${cell(hint)} |`,
  );
  return `# Errors

Every error that Tendril answers or prints is one of these. The API sends the status and one shape of body; the command line prints message, details and hint, and its exit codes are grouped in \`tendril help --all\`.

\`\`\`json
{
  "error": {
    "code": "invalid_request",
    "message": "The request is not valid",
    "hint": "See the details: each names a field and what it expects.",
    "details": [{ "field": "spec.resources.memory", "message": "\\"64Q\\" is not an amount of memory such as 64Mi or 1G" }]
  }
}
\`\`\`

\`message\` may go on after a colon and say what it is about. A detail's \`field\` is the path in the body (\`spec.ports[0].name\`; of several resources \`resources[2].spec.replicas\`), \`?name\` in the query, \`:name\` in the path, or the name of a header; it is empty when the whole is meant. \`file\`, \`line\` and \`column\` are there when they are known.

| code | status | message | what to do |
|---|---|---|---|
${rows.join('\n')}
`;
}

/** `source`: the text of the files that define `limits`. */
export function limitsPage(limits: Readonly<Record<string, number>>, source: string): string {
  const reasons = reasonsIn(source);
  const rows = Object.entries(limits).flatMap(([name, value]) => {
    const reason = must(reasons.get(name), `a comment above the limit ${name}`);
    if (reason.endsWith('@internal')) return [];
    return `| \`${name}\` | ${withUnit(name, value)} | ${cell(reason)} |`;
  });
  return `# Limits

These are the limits that you can meet; the sizes of internal batches, buffers and caches are omitted. At a limit Tendril refuses with a clear error, most often \`too_large\`, \`limit_reached\` or \`unavailable\` ([errors.md](errors.md)), and loses nothing that it has accepted.

| limit | value | what it bounds |
|---|---|---|
${rows.join('\n')}
`;
}

/** The comment above each limit, its lines joined, both by `name` and by `group.name`. */
function reasonsIn(source: string): ReadonlyMap<string, string> {
  const reasons = new Map<string, string>();
  let comment: string[] = [];
  let group = '';
  for (const line of source.split('\n')) {
    const text = /^\s*(?:\/\*\*|\*(?!\/))\s?(.*?)\s*(?:\*\/)?$/.exec(line)?.[1];
    const name = /^\s*(\w+):/.exec(line)?.[1];
    group = /^export const (\w+)/.exec(line)?.[1] ?? group;
    if (line.startsWith('export const')) comment = [];
    else if (text !== undefined) comment.push(text);
    else if (name !== undefined) {
      if (comment.length > 0)
        for (const key of [name, `${group}.${name}`])
          if (!reasons.has(key)) reasons.set(key, comment.join(' ').trim());
      comment = [];
    }
  }
  return reasons;
}

function withUnit(name: string, value: number): string {
  if (name.endsWith('Bytes')) return formatBytes(value);
  if (name.endsWith('Ms')) return formatDuration(value);
  return value.toLocaleString('en-US');
}

/** A bar would end the cell. */
function cell(text: string): string {
  return text.replaceAll('|', '\\|');
}

export function protocolsPage(): string {
  return `# Protocols

To form a cluster, several processes exchange messages. Each process can be correct on its own, and the whole still fails: one waits for a message that another never sends, or gets a message that it does not expect. Such faults depend on the order in which messages arrive, so ordinary tests rarely find them.

So we describe such a protocol as data: who sends what to whom, in which order, and who chooses how it goes on. This description is called a *session type*, and one run of the protocol is a *session*. The code derives from it what each participant may do. A test then goes through every order in which the messages can be sent and received, and checks two things:

- **Safety**: no participant gets a message that it does not expect, and no message is left over.
- **Progress**: the session can reach its end from every state. No participant waits for ever.

If one of them does not hold, the test prints the shortest sequence of events that shows the fault. A monitor compares the messages of simulated or [real processes](#check-real-processes) with the protocol, and names the first one that does not fit. The code is in \`src/features/micro-clouds/core/protocol/\`, and [ADR 0048](../adr/0048-micro-clouds.md) has the reasons.

## How Tendril forms a cluster

This is what Tendril's processes send each other when a cluster is formed from [free nodes](../how-to/micro-clouds.md), changed or dissolved. In simulation, a monitor compares every message of every formation with it, while nodes, links and orchestrators fail.

- \`home\` is the orchestrator that has the nodes.
- \`cluster\` is the orchestrator of the new cluster. One of the nodes, the founder, starts it. So the first messages of \`cluster\` are those of the founder.
- The other nodes are members. They join when the founder has reported its address.

A formation says what the cluster consists of, and has a number. Messages get lost, so each can be repeated. If members take too long, or the user changes the cluster, \`home\` sends a formation with a higher number: \`newer\`. It begins the same protocol again, but members that have joined need not join again.

Two requests are not shown, because they fit at any time: a node asks its home for its formation, or reports a problem. The answers of requests are not shown either.

${protocolSection('A formation', 'Here, two nodes join the founder.', formationProtocol(['node1', 'node2']))}
### Check real processes

Start the home and its free nodes with \`--log-level debug --log-format json\`. Each process then logs the formation messages that it sends. Collect the logs, for example with \`journalctl -u tendril -o cat\`, and run the monitor over them:

\`\`\`sh
tendril topology check home.log pi1.log pi2.log pi3.log
\`\`\`

The command prints how many messages it has checked, or the file and line of the first one that breaks the protocol. It needs the logs of all participants, from before the cluster was formed. It orders messages by their timestamps, so the clocks of the machines must differ by less than the time that a message takes.

## The protocols of constellations

These are the four protocols of the constellations thesis (c12s, section 4.6), with its errors corrected. In Tendril, most of their participants are parts of one process.

\`connect\` brings the receiver into the session. Until then, it is idle. \`alt\` is a choice, \`par\` happens in any order, and \`again\` goes back to the start of the loop. The end of a session disconnects everybody.

${protocolSection('Health check (G1)', 'A node reports that it is alive.', HEALTH_CHECK)}
${protocolSection('Formation of a cluster (G2)', 'A user looks for free nodes until they suit, and forms a cluster of them. Here it has two nodes.', clusterFormation(['pool1', 'pool2']))}
${protocolSection('Idempotency check (G3)', 'The same request a second time changes nothing.', IDEMPOTENCY_CHECK)}
${protocolSection('List (G4)', 'A user sees clusters in detail, or in brief.', LIST)}`;
}

function protocolSection(title: string, purpose: string, protocol: Protocol): string {
  return `### ${title}

${purpose} The test checks ${explore(projections(protocol)).states.toLocaleString('en')} states.

\`\`\`mermaid
${sequenceDiagram(protocol)}
\`\`\`
`;
}
