/** A problem with a source or its repository. Users see the message, so it contains no secret. */
export class SourceError extends Error {}
