/**
 * Matches the URL paths of the dashboard's files. The capture group is a file in `assets/`, never a
 * folder.
 */
export const PAGE_PATH = /^\/(assets\/[\w-]{1,100}\.[a-z]{1,10})?(?:\?|$)/;
