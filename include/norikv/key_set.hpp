#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <norikv/error.hpp>
#include <norikv/export.hpp>
#include <norikv/types.hpp>

namespace norikv {

namespace watch {
class KeySet;
}

/// How one `KeyEntries` differs from an earlier one. Both lists are sorted.
struct KeyChanges {
  /// The keys that are new, have other bytes, were created or were removed from the store.
  std::vector<std::string> changed{};
  /// The keys that have left the set. That says nothing about the store.
  std::vector<std::string> left{};
};

/// The states of a set of keys, sorted by key. A state is an entry, or is empty if the store lacks the key.
///
/// It is immutable and cheap to copy, so you can keep it, and read it from any thread.
class KeyEntries {
 public:
  using value_type = std::pair<const std::string, std::optional<Entry>>;

 private:
  using Items = std::vector<std::shared_ptr<const value_type>>;

 public:
  class const_iterator {  // NOLINT(readability-identifier-naming): the name of the standard containers
   public:
    using iterator_category = std::forward_iterator_tag;
    using value_type = KeyEntries::value_type;
    using difference_type = std::ptrdiff_t;
    using pointer = const value_type*;
    using reference = const value_type&;

    const_iterator() = default;
    reference operator*() const noexcept { return **item_; }
    pointer operator->() const noexcept { return item_->get(); }
    const_iterator& operator++() noexcept {
      ++item_;
      return *this;
    }
    const_iterator operator++(int) noexcept { return const_iterator{item_++}; }
    friend bool operator==(const const_iterator&, const const_iterator&) = default;

   private:
    friend KeyEntries;
    explicit const_iterator(Items::const_iterator item) noexcept : item_(item) {}
    Items::const_iterator item_{};
  };

  KeyEntries() = default;
  /// For the events of a fake.
  explicit KeyEntries(const std::map<std::string, std::optional<Entry>>& states) {
    Items items;
    for (const value_type& state : states) items.push_back(std::make_shared<const value_type>(state));
    items_ = std::make_shared<const Items>(std::move(items));
  }

  /// The key's entry. It is null if the store lacks the key, or if the key is not among these. It lives as long as this
  /// object or a copy of it.
  [[nodiscard]] const Entry* get(std::string_view key) const noexcept {
    const const_iterator found = find(key);
    return found != end() && found->second ? &*found->second : nullptr;
  }
  /// `end()` if the key is not among these.
  [[nodiscard]] const_iterator find(std::string_view key) const noexcept {
    const auto is_before = [key](const auto& item) { return item->first < key; };
    const const_iterator found{std::partition_point(begin().item_, end().item_, is_before)};
    return found != end() && found->first == key ? found : end();
  }
  [[nodiscard]] std::size_t size() const noexcept { return items_ ? items_->size() : 0; }
  [[nodiscard]] bool empty() const noexcept { return size() == 0; }
  [[nodiscard]] const_iterator begin() const noexcept {
    return items_ ? const_iterator{items_->begin()} : const_iterator{};
  }
  [[nodiscard]] const_iterator end() const noexcept {
    return items_ ? const_iterator{items_->end()} : const_iterator{};
  }

  /// What has happened since an earlier event of the same subscription, for a subscriber that skips events, as behind
  /// `debounce`. A key that has got its earlier value back counts as changed.
  [[nodiscard]] KeyChanges changes_since(const KeyEntries& earlier) const {
    KeyChanges changes;
    const_iterator old = earlier.begin();
    for (const value_type& state : *this) {
      for (; old != earlier.end() && old->first < state.first; ++old) changes.left.push_back(old->first);
      // Events share the state of a key for as long as it does not change.
      if (old == earlier.end() || &*old != &state) changes.changed.push_back(state.first);
      if (old != earlier.end() && old->first == state.first) ++old;
    }
    for (; old != earlier.end(); ++old) changes.left.push_back(old->first);
    return changes;
  }

 private:
  friend class watch::KeySet;
  std::shared_ptr<const Items> items_;  // null if there is none
};

/// The whole state of the keys of `Client::watch_many`.
///
/// An event without an error has the state of every key of one list. So the first such event means "loaded". When the
/// list changes, events go on with the earlier list until the new keys have been read, or one of them fails. Keys that
/// stay in the set are not read again for that. A key that occurs twice counts once, and an empty list gives an event
/// without entries.
///
/// An outage gives one event with an error, and one without when all keys are readable again. Meanwhile `entries` has
/// the last known states, and lacks the keys that have never been read. Changes of readable keys still arrive, with the
/// error. `KeyEvent` says when a key counts as unreadable, and how it is polled.
///
/// An invalid key gives the error `invalid_argument` until it leaves the set. A list with more than `max_watched_keys`
/// is ignored, and gives `overloaded` until the next list. So does a key for which the client's other watches leave no
/// room. An invalid interval gives one event with an error, and then `on_end`.
///
/// The polls of a set start together, and the changes that they find come in one event. A change waits at most 100 ms
/// for the other polls. The keys are not read atomically. A new version of the same bytes is no change, so a version in
/// `entries` can be out of date.
struct KeySetEvent {
  KeyEntries entries{};
  std::vector<std::string> changed{};  ///< Since the previous event; see `KeyChanges`.
  std::vector<std::string> left{};     ///< Likewise.
  std::optional<Error> error{};        ///< Why one of the keys can't be read.
};

namespace detail {
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const KeySetEvent& event);
}  // namespace detail

}  // namespace norikv
