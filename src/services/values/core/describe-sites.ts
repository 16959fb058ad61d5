/** Says in a few words which sites a ValueSet or a Secret is for. */
export function describeSites(scope: {
  readonly site?: string | undefined;
  readonly sites?: string | undefined;
}): string {
  const { site, sites } = scope;
  if (site !== undefined) return `site ${site}`;
  return sites === undefined ? 'default' : sites || 'all declared';
}
