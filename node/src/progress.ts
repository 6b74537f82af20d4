/**
 * Decides how much of a queued call's waiting counts towards its timeout: only the time without progress. Shards are
 * followed separately too, because the answers of healthy nodes would hide a dead one while its calls fill the queue.
 */
export class Progress {
  #lastAnswer = Number.NEGATIVE_INFINITY;
  /** `failing`: for how long calls have tried the shard in vain, between its last answer and `until`. */
  readonly #shards = new Map<number, { failing: number; until: number }>();

  answered(shard: number, now: number): void {
    this.#lastAnswer = now;
    this.#shards.set(shard, { failing: 0, until: now });
  }

  failed(shard: number, started: number, now: number): void {
    const { failing, until } = this.#shards.get(shard) ?? { failing: 0, until: started };
    this.#shards.set(shard, { failing: failing + now - Math.max(started, until), until: now });
  }

  /** For how long no shard has answered, counted from `since` at the earliest. */
  silence(since: number, now: number): number {
    return now - Math.max(since, this.#lastAnswer);
  }

  /** The time that a call has used up by waiting for its shard from `since` on. */
  used(shard: number, since: number, now: number): number {
    const state = this.#shards.get(shard);
    return Math.max(this.silence(since, now), state === undefined ? 0 : Math.min(state.failing, state.until - since));
  }
}
