/**
 * `tendril up` on a box of a pair. The launcher may have chosen a program in the mirror, so the
 * process first starts again with the agent's folder as its data directory.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { chooseDataDirectory } from '../../../../adapters/file-store/choose-directory.ts';
import { systemClock as clock } from '../../../../adapters/system-clock/clock.ts';
import { dataDirectoryFlag } from '../../../../adapters/versions/launch.ts';
import { must } from '../../../../core/base/assert.ts';
import { CodedError } from '../../../../core/model/errors.ts';
import { isWithin } from '../../../../core/model/spec/host-folders.ts';
import type { Logger } from '../../../../ports/logger.ts';
import { AGENT_VARIABLE, hasPairFlag, homeOf, isPairedNode, recordFileOf } from '../paths.ts';

const STRING = { type: 'string' } as const;
const OPTIONS = {
  'pair-device': STRING,
  'serial-from': STRING,
  token: STRING,
  'token-file': STRING,
};

/** Resolves to the exit code, or to null if this process is to be an ordinary node. */
export async function startBox(words: readonly string[], software: string): Promise<number | null> {
  if (isPairedNode() || words.includes('--help') || words.includes('-h')) return null;
  const directory =
    process.env[AGENT_VARIABLE] ??
    (await chooseDataDirectory({ option: dataDirectoryFlag(words), environment: process.env }));
  // The box that remains when a pair ends may still have the flag.
  const isRemaining = existsSync(join(directory, 'format.json')) && existsSync(homeOf(directory));
  const isJoining = hasPairFlag(words) && !isRemaining;
  if (!isJoining && !existsSync(recordFileOf(directory))) return null;
  return runBox(directory, words, software);
}

async function runBox(
  directory: string,
  words: readonly string[],
  software: string,
): Promise<number> {
  const logger = createLogger();
  const isAgent = process.env[AGENT_VARIABLE] !== undefined;
  delete process.env[AGENT_VARIABLE];
  const given = isAgent ? words.slice(0, -2) : words;
  const restart = (launch?: Readonly<Record<string, string>>) => {
    const env = launch && { ...launch, [AGENT_VARIABLE]: directory };
    const all = [...given, ...(launch ? ['--data-dir', homeOf(directory)] : [])];
    const node = findNodeOutside(directory);
    const program = [node, ...process.execArgv, process.argv[1] ?? '', ...all];
    return must(process.execve, 'execve')(node, program, { ...process.env, ...env });
  };
  try {
    if (isAgent) {
      const { runAgent } = await import('./main.ts');
      await runAgent({ clock, logger, directory, software, words: forNode(given), restart });
      return 0;
    }
    if (!existsSync(recordFileOf(directory))) {
      const { values } = parseArgs({ args: [...given], options: OPTIONS, strict: false });
      const flag = (name: keyof typeof OPTIONS) => values[name]?.toString();
      const [device, serialFrom] = [flag('pair-device'), flag('serial-from')];
      const [token, tokenFile] = [flag('token') ?? process.env.TENDRIL_TOKEN, flag('token-file')];
      const { joinPair } = await import('./join.ts');
      await joinPair({ clock, logger }, { device, directory, serialFrom, token, tokenFile });
    }
    await (await import('./programs.ts')).followNode(directory, software);
    return restart({});
  } catch (error) {
    const details = error instanceof CodedError ? error.details.map(({ message }) => message) : [];
    const lines = [error instanceof Error ? error.message : error, ...details];
    process.stderr.write(`error: ${lines.join('\n  ')}\n`);
    return 1;
  }
}

/** A Node that an upgrade has brought is in the data directory, and in the agent's folder too. */
function findNodeOutside(directory: string): string {
  const { execPath } = process;
  const copy = homeOf(directory) + execPath.slice(directory.length);
  return isWithin(execPath, directory) && existsSync(copy) ? copy : execPath;
}

/** The node would warn about a token that it has no use for. */
function forNode(words: readonly string[]): readonly string[] {
  if (!hasPairFlag(words)) return words;
  const isForJoin = (word = '') => ['--pair-device', '--token', '--token-file'].includes(word);
  return words.filter(
    (word, at) => word !== '--pair' && !isForJoin(word.split('=')[0]) && !isForJoin(words[at - 1]),
  );
}

/** Writes the same JSON as the node's logger, whose library would cost the agent 3 MB. */
function createLogger(): Logger {
  const at = (level: string) => (fields: object, msg: string) => {
    const time = new Date(clock.nowMs()).toISOString();
    process.stderr.write(`${JSON.stringify({ level, time, part: 'pair', ...fields, msg })}\n`);
  };
  return { debug: () => undefined, info: at('info'), warn: at('warn'), error: at('error') };
}
