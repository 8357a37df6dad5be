/** A failed request. The status is 0 if the server did not answer. */
export class ApiError extends Error {
  readonly status: number;
  readonly code: string;
  /** The member of the request that is wrong. */
  readonly field?: string;
  /** The values that the message `error-CODE` needs. */
  readonly values: Record<string, string | number>;

  constructor(status: number, body: unknown) {
    const given = (typeof body === 'object' && body ? body : {}) as Partial<ApiError>;
    super(given.message ?? '');
    this.status = status;
    this.code = given.code ?? (status === 500 ? 'internal' : 'unavailable');
    this.field = given.field ?? undefined;
    this.values = given.values ?? {};
  }
}
