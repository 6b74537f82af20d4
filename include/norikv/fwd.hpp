#pragma once

/// Forward declarations of the public types, for headers that only name them.
struct uv_loop_s;
struct uv_handle_s;

namespace norikv {

class Admin;
class Client;
class Operation;
class Scope;
class ScopeRef;
class ScopedSubscription;
class Subscription;
class Vectors;
template <class Event>
class Observable;
template <class Signature>
class UniqueFunction;

struct ClientOptions;
struct PutOptions;
struct GetOptions;
struct RemoveOptions;
struct BulkOptions;
struct ScopeOptions;
struct WatchOptions;
struct TlsOptions;
struct TokenOptions;
class TokenReply;

struct Version;
struct Entry;
struct Written;
struct Removed;
struct BulkResult;
struct Error;
enum class ErrorCode : int;

struct ClusterView;
struct NodeView;
struct ShardView;
struct TopologyEvent;
struct LeadershipEvent;
struct MemberView;
struct MemberEvent;
struct MemberListEvent;
struct AvailabilityEvent;
struct ConnectionEvent;
struct LoadEvent;
struct WarningEvent;
struct KeyEvent;
struct KeySetEvent;
class KeyEntries;
struct Stats;

class Observer;
struct TraceContext;

}  // namespace norikv
