/** Why a new site is skipped for a moment. It ends by itself, so it is not a problem. */
export const AWAITS_CONVERSION = 'is waiting for the project to be converted for it';
