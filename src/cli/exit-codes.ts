/** The exit codes of the program, for scripts. `tendril help --all` lists them. */
import type { ErrorCode } from '../core/model/errors.ts';
import { CLI_FEATURES } from '../features/cli.ts';

export const EXIT_CODES = {
  ok: { code: 0, meaning: 'success' },
  failed: {
    code: 1,
    meaning: 'failure; or diff found differences, or a check found a problem',
  },
  usage: { code: 2, meaning: 'the command, a flag or a file is not valid' },
  notFound: { code: 3, meaning: 'not found: resource, instance, node, site or token' },
  refused: {
    code: 4,
    meaning: 'refused: by the token, its role, a conflict, a limit or the requirements',
  },
  unreachable: { code: 5, meaning: 'the orchestrator is unreachable or has no quorum' },
  timedOut: { code: 6, meaning: '--timeout reached' },
  pending: {
    code: 7,
    meaning:
      '--wait: a site is offline or pinned, or the rollout is paused or waits; logs: a site or node did not answer',
  },
  interrupted: { code: 130, meaning: 'interrupted by Ctrl-C' },
} as const satisfies Record<string, { code: number; meaning: string }>;

export type ExitName = keyof typeof EXIT_CODES;

const BY_ERROR: Partial<Record<ErrorCode, ExitName>> = {
  invalid_request: 'usage',
  invalid_manifest: 'usage',
  invalid_config: 'usage',
  invalid_package: 'usage',
  no_context: 'usage',
  unknown_kind: 'usage',
  too_large: 'usage',
  token_malformed: 'usage',
  not_found: 'notFound',
  namespace_missing: 'notFound',
  namespace_not_empty: 'refused',
  unauthenticated: 'refused',
  forbidden: 'refused',
  priority_not_allowed: 'refused',
  login_refused: 'refused',
  token_unknown: 'refused',
  token_expired: 'refused',
  token_used_up: 'refused',
  wrong_ca: 'refused',
  wrong_role: 'refused',
  wrong_name: 'refused',
  name_reserved: 'refused',
  name_taken: 'refused',
  key_revoked: 'refused',
  not_a_member: 'refused',
  certificate_refused: 'refused',
  conflict: 'refused',
  schema_conflict: 'refused',
  other_application: 'refused',
  needs_consent: 'refused',
  changed_since_preview: 'refused',
  would_lose_data: 'refused',
  would_stop_services: 'refused',
  upgrade_needed: 'refused',
  limit_reached: 'refused',
  impossible: 'refused',
  unreachable: 'unreachable',
  unavailable: 'unreachable',
  provider_failed: 'unreachable',
  not_leading: 'unreachable',
  no_quorum: 'unreachable',
  rollout_pending: 'pending',
  timed_out: 'timedOut',
};

export function exitCodeOf(code: ErrorCode): number {
  const [ofFeature] = CLI_FEATURES.flatMap(({ exitCodes }) => exitCodes?.[code] ?? []);
  return EXIT_CODES[BY_ERROR[code] ?? ofFeature ?? 'failed'].code;
}

/**
 * Exits the program with this code and no message. `tendril run` uses it to exit with the code of
 * the program that it ran.
 */
export class Exit extends Error {
  override readonly name = 'Exit';
  readonly exitCode: number;

  constructor(end: ExitName | number) {
    super(typeof end === 'number' ? `exit code ${end}` : EXIT_CODES[end].meaning);
    this.exitCode = typeof end === 'number' ? end : EXIT_CODES[end].code;
  }
}
