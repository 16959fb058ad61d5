/** The result of one check by `tendril doctor`. */
export interface Check {
  readonly name: string;
  readonly result: 'ok' | 'warn' | 'fail';
  readonly finding: string;
  readonly advice?: string | undefined;
}
