/**
 * The header with the id of a trace. Responses carry it, and a client without a span of its own
 * sends it in place of `traceparent`. It is apart from the schemas, which are slow to load.
 */
export const TRACE_ID_HEADER = 'tendril-trace';
