import type { Client } from 'openapi-fetch';
import type { paths } from './tendril-api-schema.d.mts';

export type { components, operations, paths } from './tendril-api-schema.d.mts';

/**
 * Creates a client for an orchestrator's HTTP API. The defaults are `TENDRIL_SERVER` and
 * `TENDRIL_TOKEN`. The token is sent only to a server whose certificate authority it names.
 */
export function createClient(options?: { server?: string; token?: string }): Client<paths>;
