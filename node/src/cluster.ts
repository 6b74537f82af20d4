/** How well a node is doing, as this client sees it. */
export type NodeHealth = 'unknown' | 'up' | 'suspect' | 'down';

/** A node as the cluster's gossip reports it, whether or not this client is connected to it. */
export interface Member {
  id: string;
  /** As advertised. NoriKV 0.1.0 advertises addresses that a client can't dial. */
  address: string;
  state: 'alive' | 'suspected' | 'failed' | 'left';
  /** The addresses of this client's nodes that report this state. */
  reportedBy: string[];
}

/** One change of one member, however many nodes report it. */
export interface MemberEvent extends Member {
  /** A member's first event is `joined` if it is alive, otherwise `suspected` or `failed`. */
  change: 'joined' | 'suspected' | 'failed' | 'recovered' | 'left';
  /** Whether this describes a member that was known when the loop over `members()` began. */
  replay: boolean;
}

/** Whether any node answers. A node that answers may still fail reads; `watchMany` tells whether keys are readable. */
export interface AvailabilityEvent {
  /** With `unknown` the client can't tell, as when a proxy has refused its topology streams for about 5 s. */
  state: 'available' | 'unavailable' | 'unknown';
  /** A human-readable reason; empty if the cluster is available. */
  reason: string;
}

/** What the client knows about the cluster at this moment. */
export interface ClusterState {
  /** `id` is the name that the node reports; null until it is known. */
  nodes: { address: string; id: string | null; health: NodeHealth }[];
  /** The address of each shard's leader, by the shard's number; null if none is known. */
  leaders: (string | null)[];
  /** Sorted by id, without those that have left. */
  members: Member[];
  /** The number of shards that the client works with. `leaders` never shrinks, and is null from this index on. */
  totalShards: number;
  /**
   * Whether the client is still finding the number, so that `totalShards` and `shardOf` may be wrong. False for a hint
   * that the server has not ruled out.
   */
  totalShardsInDoubt: boolean;
}

export interface LeaderChange {
  shard: number;
  /** The former leader's address; null if none was known. */
  before: string | null;
  /** The new leader's address; null if none is known. */
  after: string | null;
}

/** Nodes or leaders have changed; nodes are named by their addresses. */
export interface TopologyEvent {
  /** A human-readable reason for the change. */
  cause: string;
  nodesAdded: string[];
  nodesRemoved: string[];
  nodesChanged: string[];
  leadersChanged: LeaderChange[];
}

/** The state of a node's topology stream has changed. */
export interface ConnectionEvent {
  node: string;
  state: 'connecting' | 'connected' | 'lost' | 'backing_off' | 'silent';
  /** A human-readable reason; may be empty. */
  detail: string;
}

/**
 * A problem that no single call can report: data is at risk, or members are not being updated. Without a listener, the
 * first warning of each kind is printed to stderr.
 */
export interface WarningEvent {
  kind: 'write_collision' | 'shard_count_mismatch' | 'writes_dropped' | 'rival_leaders' | 'no_topology_stream'
    | 'shard_count_unchecked' | 'opening_without_lock';
  message: string;
  node: string | null;
  shard: number;
}

/** The events of a client, and the arguments of their listeners. */
export interface ClientEvents {
  topology: [event: TopologyEvent];
  member: [event: MemberEvent];
  connection: [event: ConnectionEvent];
  warning: [event: WarningEvent];
  close: [];
}

/** Durations in milliseconds. The percentiles are up to 25 % too high. */
export interface Latency {
  count: number;
  mean: number;
  p50: number;
  p99: number;
  max: number;
}

/** Statistics since the client was created. */
export interface Stats {
  succeeded: number;
  failed: number;
  /** Requests to nodes. */
  attempts: number;
  /** Attempts other than the first of each call. */
  retries: number;
  /** Repetitions of puts and removes that another program's write had replaced within the same commit. */
  replacedWritesRepeated: number;
  /** Puts and removes that were found replaced, were not sent again, and have failed with `maybeApplied`. */
  replacedWritesGivenUp: number;
  /** Conditional writes that were found stored over another program's write. */
  overwritesDetected: number;
  /** Those of `overwritesDetected` after which the client restored the other value, or applied the update to it. */
  overwritesRepaired: number;
  /** Calls that have not ended. */
  pending: number;
  /** Those of `pending` that wait in the client's queue. */
  queued: number;
  /** Of the reads that succeeded, with their time in the client's queue. */
  reads: Latency;
  /** The same for writes. */
  writes: Latency;
  /** The time in the queue of the calls that had to wait there, whatever their outcome. */
  queueTime: Latency;
  nodes: { address: string; health: NodeHealth; inFlight: number }[];
}
