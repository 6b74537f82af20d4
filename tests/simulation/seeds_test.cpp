#include <cstdint>

#include "simulation/world.hpp"
#include "support/catch.hpp"

// Seeds that have shown a fault of the client or of a check. A change of the client or of the scenarios can give a seed
// another course, so these tests do not replace the unit test of a fault.
namespace norikv::simulation_seeds_test {
namespace {

void check_seed(std::uint64_t seed) {
  const simulation::Report report = simulation::run_seed(seed);
  if (report.violation)
    FAIL_CHECK(report.violation->describe() << "\n  replay: ./dev simulate --seed " << seed << " --trace");
}

void check_flow_seed(std::uint64_t seed) {
  const simulation::Report report = simulation::run_flow_seed(seed);
  if (report.violation)
    FAIL_CHECK(report.violation->describe() << "\n  replay: ./dev simulate --seed " << seed << " --flow --trace");
}

void check_service_seed(std::uint64_t seed) {
  const simulation::Report report = simulation::run_service_seed(seed);
  if (report.violation)
    FAIL_CHECK(report.violation->describe() << "\n  replay: ./dev simulate --seed " << seed << " --service --trace");
}

void check_shared_seed(std::uint64_t seed) {
  const simulation::Report report = simulation::run_shared_seed(seed);
  if (report.violation)
    FAIL_CHECK(report.violation->describe() << "\n  replay: ./dev simulate --seed " << seed << " --shared --trace");
}

}  // namespace

// --- Faults of the client ---

// A write was lost, and took the same bytes of the write before it for its own, because their offset seemed likely.
TEST_CASE("Seeds 13691, 19508 and 26018: an offset that is only likely is measured") {
  for (const std::uint64_t seed : {13691U, 19508U, 26018U}) check_shared_seed(seed);
}

// The writes of the lock arrived right behind a large write on a slow link, which the server lost each time.
TEST_CASE("Seed 8154: the renewals of the lock do not make a large write fail") { check_flow_seed(8154); }

// A new leader showed the client's own earlier write late, and the error blamed another client.
TEST_CASE("Seeds 4322 and 13488: with several nodes an overwritten entry need not be another client's") {
  for (const std::uint64_t seed : {4322U, 13488U}) check_seed(seed);
}

// A bulk call stopped because one shard dropped writes, and the error of an entry in flight said so of another shard.
TEST_CASE("Seed 13397: an interrupted entry does not blame its own shard for dropped writes") { check_seed(13397); }

// A proxy denied one write of the lock, shard 0 dropped the later ones, and the client waited for others for ever.
TEST_CASE("Seed 15579: an acknowledged write of the lock ends a denial") { check_seed(15579); }

// The lock named an epoch from before a restart, and a measurement waited for the view with that epoch.
TEST_CASE("Seed 27684: a lone writer's update succeeds after an early restart") { check_shared_seed(27684); }

// The loop was blocked beyond the deadline of an entry, which sent nothing more although that deadline was postponed.
TEST_CASE("Seed 22177: an entry goes on when its deadline is postponed late") { check_seed(22177); }

// Each of the 1,024 assumed shards had its own search, and 100 gets a second caused 1,900 attempts.
TEST_CASE("Seed 40: searches that reach no node stay within the retry budget") { check_service_seed(40); }

// Each time that the jobs yielded to a waiter of `when_room`, the silence of the cluster began again.
TEST_CASE("Seed 2562: a bulk call beside a producer ends after about one timeout on a dead cluster") {
  check_flow_seed(2562);
}

// The time of the first read on the link counted as waiting, so the write seemed too late and was never sent.
TEST_CASE("Seed 6591: an entry is written although a narrow link has delayed its first read") { check_flow_seed(6591); }

// The snapshot ended with not_found, although it had skipped a node whose circuit breaker was open.
TEST_CASE("Seed 3156: a snapshot is not not_found while a node that may have the shard has not said so") {
  check_seed(3156);
}

// A proxy answered one write of the lock with the page 403, and the client waited for another one for ever.
TEST_CASE("Seed 669: a client takes the lock after a passing denial") { check_seed(669); }

// The client kept the interim leader, and a write there failed after all faults had ended.
TEST_CASE("Seed 52103: a leader that moves away and back between two views is found again") { check_seed(52103); }

// After two quick restarts the client took its own write for that of another client, and applied an update twice. The
// seed no longer leads to this situation.
TEST_CASE("Seed 56490: an update is applied once across restarts of the server") { check_seed(56490); }

// A former leader answered a retry from its memory of idempotency keys, and the client sent its next write there.
TEST_CASE("Seed 93832: a node that recognises an idempotency key is not taken for the leader") { check_seed(93832); }

// Bulk writes got every free slot, the newest first, and the entries of one shard waited for a whole timeout.
TEST_CASE("Seed 68522: no operation starves in the queue of a node") { check_flow_seed(68522); }

// A key that another client had removed before a late read-back counted as a dropped write.
TEST_CASE("Seed 72773: an error counts only writes that were never stored") { check_seed(72773); }

// More than `queued_per_node` operations of a node were exempt from the client's limit.
TEST_CASE("Seed 79645: a full client with several nodes accepts no further operation") { check_seed(79645); }

// Entries that had waited in a full client timed out before their shard counted as stalled.
TEST_CASE("Seed 99370: a bulk call that starts late on a dead cluster ends in time") { check_flow_seed(99370); }

// Openings held all slots of the node, and the stall clock of a shard that waited for a slot kept running.
TEST_CASE("Seed 3706: a bulk call waits for a slot behind openings") { check_flow_seed(3706); }

// An error told the user to correct a number of shards that the client was about to correct itself.
TEST_CASE("Seed 5310: a number of shards that will be corrected is not the cause of an error") {
  check_flow_seed(5310);
}

// Beside slow sources an entry waited for its send interval for nearly its whole timeout, and was sent all the same.
TEST_CASE("Seed 35737: an entry that has waited for most of its time is started again") { check_flow_seed(35737); }

// A combined entry followed the stall clock of its former shard, and timed out during a transfer or an opening.
TEST_CASE("Seed 10511 and others: a combined entry keeps its time when the number of shards changes") {
  for (const std::uint64_t seed : {10511U, 41437U, 51223U, 61002U, 64307U, 81311U, 81352U, 91955U})
    check_flow_seed(seed);
}

// The search left out the leader, where a request behind a slow transfer might open the shard, and its clock ran.
TEST_CASE("Seed 94720: a leader search waits for the opening request of another shard") { check_flow_seed(94720); }

// With too many shards the keys of one shard have several leaders, and each answer cancelled the writes at the others.
TEST_CASE("Seed 12561 and others: a write is not moved to the leader of a shard that may not exist") {
  for (const std::uint64_t seed : {12561U, 19081U, 81427U, 90908U}) check_flow_seed(seed);
}

// One shard had answered while others were being opened, so its next entries got a second timeout on the frozen node.
TEST_CASE("Seed 96685: a bulk call stops when all shards and all topology streams are silent") {
  check_flow_seed(96685);
}

// With an unknown shard count, the writes of a shard are in another lane than its snapshot, and started beside it.
TEST_CASE("Seeds 8853, 21220 and 69847: a snapshot of an unlisted shard overlaps with no write") {
  for (const std::uint64_t seed : {8853U, 21220U, 69847U}) check_seed(seed);
}

// The stream was refused, so the client queued its writes by a guessed number of shards.
TEST_CASE("Seeds 39144 and 84127: without views, a URL client's snapshot overlaps with no write") {
  for (const std::uint64_t seed : {39144U, 84127U}) check_seed(seed);
}

// The snapshot overtook the write that was opening its shard.
TEST_CASE("Seeds 18565 and 47059: a snapshot stays behind an earlier write of its shard in another lane") {
  for (const std::uint64_t seed : {18565U, 47059U}) check_seed(seed);
}

// The warning waited for a view to list the shard, and then for another write.
TEST_CASE("Seeds 12836 and 78070: with a configured number a collision is reported at once") {
  for (const std::uint64_t seed : {12836U, 78070U}) check_seed(seed);
}

// The client sent the same name of the consistency level again.
TEST_CASE("Seed 57906: the refusal of an abandoned read shows the node's dialect") { check_seed(57906); }

// The first read of a new leader was stale, so an older entry looked like one that had replaced the write.
TEST_CASE("Seed 23079: the version under a reused idempotency key proves no replacement") { check_seed(23079); }

// The node had led the shard for less than the time between two views.
TEST_CASE("Seed 65310: a leader whose views never claim the shard is forgotten") { check_seed(65310); }

// `set_nodes` left one node while the write was in flight, and the slow refusal then counted as a follower's.
TEST_CASE("Seed 86201: a write that a former leader refuses slowly may have been applied") { check_seed(86201); }

// The client noted a time to live only at its read-back, so it took the expiry of a cancelled put for a remove.
TEST_CASE("Seed 44968: an expiry during an update is no concurrent write") { check_seed(44968); }

// The server restarted before the read-back was sent, and brought back an expired value of the same client.
TEST_CASE("Seed 71084: a value that a restart has brought back is no concurrent write") { check_seed(71084); }

// A stalled entry of a bulk call got the error of another key or shard.
TEST_CASE("Seeds 191559 and 115513: an entry does not borrow an unrelated error") {
  for (const std::uint64_t seed : {191559U, 115513U}) check_seed(seed);
}

// A recheck had waited for a slot, and was sent beside the read-back.
TEST_CASE("Seed 222: no recheck is sent after the answer to its write") { check_seed(222); }

// The field with which the node said that it keeps writes made the reply look invalid.
TEST_CASE("Seed 58: the remove of a missing vector succeeds") { check_seed(58); }

// Under a hint that was too large, the client's own writes collided and counted as dropped.
TEST_CASE("Seed 442: no shard is said to drop writes while the hint is in doubt") { check_seed(442); }

// --- Correct behaviour that a check took for a fault ---

// The error counted a write as lost that the server had applied and overwritten within one commit.
TEST_CASE("Seed 6175: a write that was never visible counts as dropped") { check_seed(6175); }

// A conditional remove was unanswered, then lost, then refused. The check took its read-back for a first read.
TEST_CASE("Seed 45751: an unanswered write is read back after its retry was lost") { check_seed(45751); }

// An overdue second request started at the moment at which an opening request was given up and replaced.
TEST_CASE("Seed 64027: two requests may start at once after the loop was blocked") { check_seed(64027); }

// The server applied a write twice. The check asked of the second application whether the first had been overtaken.
TEST_CASE("Seed 87254: only the first application of a write is conditional") { check_seed(87254); }

// The check expected a second request at the new leader while another request might still open the shard there.
TEST_CASE("Seed 73654: a read waits for the request that opens its shard at the new leader") { check_seed(73654); }

// The check expected an update to use its remaining rounds although one of its writes might have been applied.
TEST_CASE("Seed 85029: an update starts no round after an unknown outcome") { check_seed(85029); }

// A node denied the first read of an update during the leader search, and the check expected no further reads.
TEST_CASE("Seed 93840: a denial during the leader search does not make a key unreadable") { check_seed(93840); }

// A node refused the token of a request that the client had abandoned, and the check expected another token.
TEST_CASE("Seed 98452: the refusal of an abandoned request does not renew the token") { check_seed(98452); }

// `set_nodes` replaced the only node between a repetition and its read-back, and the check expected a success.
TEST_CASE("Seed 25500: a repetition that another node does not show may still be applied") { check_seed(25500); }

// Under a trusted, wrong number several reads opened one shard. The client rightly repeated the others when the first
// had ended, and the check counted their values, which the server had not sent.
TEST_CASE("Seeds 45336 and 91611: a read that is given up during an opening has not moved its value") {
  for (const std::uint64_t seed : {45336U, 91611U}) check_flow_seed(seed);
}

// A cancelled write was acknowledged and overwritten within its commit, and the check took its key for unused.
TEST_CASE("Seed 1459: the server knows the idempotency key of a write that was never visible") { check_seed(1459); }

// The check compared the error of a bulk call with the losses of a skipped entry's shard.
TEST_CASE("Seed 47332: a count of lost writes is about the shard that the error names") { check_seed(47332); }

// The check took a remove that the server had dropped for one that had replaced the expired value.
TEST_CASE("Seeds 64502 and 104298: a kill brings back an expired value whose remove was lost") {
  for (const std::uint64_t seed : {64502U, 104298U}) check_seed(seed);
}

// The check expected a recheck beside a write that might have been opening its shard.
TEST_CASE("Seeds 28568 and 44844: a condition is not rechecked after a sign of a restart") {
  for (const std::uint64_t seed : {28568U, 44844U}) check_seed(seed);
}

// The server reported a timeout shortly before the deadline, and the check expected that code.
TEST_CASE("Seed 68316: a very short last attempt does not hide a refused connection") { check_seed(68316); }

// One get waited for several others that might have opened its shard, and timed out.
TEST_CASE("Seed 41400: without views and a shard count, few gets fail in a peak") { check_service_seed(41400); }

// The check forgot that prompt answers to second attempts earn further ones.
TEST_CASE("Seed 66300: a burst of second attempts can exceed the saved tokens") { check_service_seed(66300); }

// The leader of an assumed shard had moved, and the check expected the client to know that.
TEST_CASE("Seed 77880: views do not name the leaders of assumed shards") { check_seed(77880); }

// The network delivered a view that a cut link had held back, before it reported the end of the outage.
TEST_CASE("Seed 8175: the end of an outage precedes the node's views") { check_seed(8175); }

// The read that was left for the turn had an empty key, because a queued update has no payload yet.
TEST_CASE("Seeds 202, 558 and 571: a turn reads the key of an update that has timed out") {
  for (const std::uint64_t seed : {202U, 558U, 571U}) check_seed(seed);
}

// A read became an opening after it was sent, and stayed in flight. The check thought that its write still waited.
TEST_CASE("Seeds 9238, 14078 and 15094: a read that its write has left behind holds no place") {
  for (const std::uint64_t seed : {9238U, 14078U, 15094U}) check_seed(seed);
}

// A read might have opened a shard under another number, and the check counted it for its own shard, which was open.
TEST_CASE("Seed 19488: a read that runs on need not be opening its own shard") { check_seed(19488); }

// The check took the reads that were left for a turn for searches, when they were repeated in the other dialect.
TEST_CASE("Seeds 745, 7861 and 15443: a repetition in the other dialect starts no search") {
  for (const std::uint64_t seed : {745U, 7861U, 15443U}) check_seed(seed);
}

// The check expected a second request at the only node that was left, whose lock the client had yet to read.
TEST_CASE("Seed 16266: a read waits for the lock of the new leader") { check_seed(16266); }

// The new leader refused a read for good, and the check overlooked the read of the lock at the former one.
TEST_CASE("Seed 18227: a refusal does not end an operation that has another request in flight") { check_seed(18227); }

// After a backoff a snapshot had too little time left, and the check knew that end only with the code `overloaded`.
TEST_CASE("Seed 5365: a write that is too late ends with the failure that has delayed it") { check_seed(5365); }

// A request needed 65 s on a slow link, for which the timeout of an entry stops only for a minute.
TEST_CASE("Seed 1841: an entry may time out after a minute on a slow link") { check_flow_seed(1841); }

// The lock recorded 1,024 shards of 16 in one seed, and 512 of 1,024 in the other.
TEST_CASE("Seeds 2431 and 15752: clients go by a wrong record until views disprove it") {
  for (const std::uint64_t seed : {2431U, 15752U}) check_shared_seed(seed);
}

// A closing program kept the lock for 3 s, and the check expected the next one to succeed in time.
TEST_CASE("Seeds 1519, 3071 and 17215: a lone writer may have to wait for the turn of the program before it") {
  for (const std::uint64_t seed : {1519U, 3071U, 17215U}) check_shared_seed(seed);
}

// The check did not count the writer that is added for the readers.
TEST_CASE("Seeds 2744 and 2776: three turns on a large server need not fit into a timeout") {
  for (const std::uint64_t seed : {2744U, 2776U}) check_shared_seed(seed);
}

// All shards were open, but no program had proven their number.
TEST_CASE("Seed 3862: a program records the number of an open server if no other has") { check_shared_seed(3862); }

// The holder was frozen, so two clients opened one shard.
TEST_CASE("Seed 26: a client cancels its opening of a shard that another one has opened") { check_shared_seed(26); }

// The check took the client's own reads for a search, although it permits the same to those of operations.
TEST_CASE("Seed 700440: a read that waits for the lock tries its node again after a timeout") { check_seed(700440); }

// The group had kept the later deadline of a member that was cancelled, and the loop was blocked beyond the others.
TEST_CASE("Seed 703779: a group sends nothing after the deadlines of its remaining members") { check_seed(703779); }

// A snapshot had discarded a write of the lock, so the client took the update's own entry for an older one.
TEST_CASE("Seed 723137: an update is applied once after a snapshot has lowered the offset") { check_seed(723137); }

}  // namespace norikv::simulation_seeds_test
