/** Keeps a copy of Docker's iptables rules, and restores them after a reload (ADR 0041). */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { replaceFile } from '../../io/replace-file.ts';
import { systemCode } from '../../io/system-code.ts';
import type { ContainerBridge, DockerRules, EngineTopology } from '../../ports/network-rules.ts';
import { run } from '../shared/networks/network-programs.ts';
import {
  findBridgesWithoutRules,
  findDockerTables,
  hasLostRules,
  planCleanup,
  planRestoration,
} from './docker-ruleset.ts';
import { isOwnAddress, problemOf } from './nftables.ts';

const PROGRAMS = ['iptables', 'ip6tables'] as const;
type IptablesProgram = (typeof PROGRAMS)[number];

export class DockerFirewall implements DockerRules {
  readonly #createFolder: () => string;
  /** The last listings that had Docker's rules. */
  readonly #copies = new Map<IptablesProgram, string>();
  /** Bridges that Docker had created after the last copy and before the reload. */
  #uncovered: readonly string[] = [];

  /** The folder must be in memory: like the rules, a copy outlasts this program but not a boot. */
  constructor(createFolder: () => string) {
    this.#createFolder = createFolder;
  }

  async inspect({ gateway }: ContainerBridge): Promise<'present' | 'missing' | 'elsewhere'> {
    if (process.getuid?.() !== 0 || !(await isOwnAddress(gateway))) return 'elsewhere';
    let isMissing = false;
    for (const program of PROGRAMS) {
      const current = await list(program);
      if (hasLostRules(await this.#readCopy(program), current)) isMissing = true;
      else if (findDockerTables(current).includes('nat')) await this.#keepCopy(program, current);
      else if (program === 'iptables') isMissing = !(await hasOtherBackend());
    }
    this.#uncovered = findBridgesWithoutRules(await this.#readCopy('iptables'), this.#uncovered);
    return isMissing || this.#uncovered.length > 0 ? 'missing' : 'present';
  }

  async restore(readTopology: () => Promise<EngineTopology>): Promise<void> {
    // The engine comes first, because it does not respond while it starts and rewrites its rules.
    const engine = await readTopology();
    this.#uncovered = this.#uncovered.filter((bridge) => engine.bridges.includes(bridge));
    for (const program of PROGRAMS) {
      const [saved, current] = [await this.#readCopy(program), await list(program)];
      if (!hasLostRules(saved, current)) continue;
      await apply(program, planRestoration(saved, current, engine));
      if (program === 'iptables') this.#uncovered = findBridgesWithoutRules(saved, engine.bridges);
      // If a container has exited meanwhile, Docker has found no rules to delete.
      const later = await readTopology();
      await apply(program, planCleanup(await list(program), engine, later));
    }
  }

  async #readCopy(program: IptablesProgram): Promise<string> {
    const read = async () => readFile(join(this.#createFolder(), program), 'utf8');
    const copy = this.#copies.get(program) ?? (await read().catch(() => ''));
    this.#copies.set(program, copy);
    return copy;
  }

  async #keepCopy(program: IptablesProgram, listing: string): Promise<void> {
    if (this.#copies.get(program) === listing) return;
    this.#copies.set(program, listing);
    try {
      await replaceFile(join(this.#createFolder(), program), listing, { isDurable: false });
    } catch {
      // Without a tmpfs, the copy lasts as long as this process.
    }
  }
}

/** Omits comments and counters, so that equal rules have equal listings. */
async function list(program: IptablesProgram): Promise<string> {
  try {
    return (await run(`${program}-save`, [])).replace(/^#.*\n| \[\d+:\d+\]$/gm, '');
  } catch (error) {
    // A kernel may lack IPv6.
    if (systemCode(error) === 'ENOENT' || program === 'ip6tables') return '';
    throw error;
  }
}

async function apply(program: IptablesProgram, plan: string): Promise<void> {
  if (plan !== '') await run(`${program}-restore`, ['--noflush', '--wait'], plan);
}

/** Docker may use nftables directly, or another variant of iptables than the one on our PATH. */
async function hasOtherBackend(): Promise<boolean> {
  if (await isListed('nft', ['list', 'chain', 'ip', 'nat', 'DOCKER'])) return true;
  if (await isListed('nft', ['list', 'table', 'ip', 'docker-bridges'])) return true;
  const legacyTables = await readFile('/proc/net/ip_tables_names', 'utf8').catch(() => '');
  return legacyTables.includes('nat') && isListed('iptables-legacy', ['-t', 'nat', '-S', 'DOCKER']);
}

/**
 * Runs a command that lists a chain or table, and returns whether it exists. Rejects on any other
 * failure.
 */
async function isListed(program: string, args: readonly string[]): Promise<boolean> {
  try {
    await run(program, args);
    return true;
  } catch (error) {
    if (/No such file or directory|No chain/.test(problemOf(error))) return false;
    throw error;
  }
}
