// Types of parameters and options.
//
// Items: a parameter that takes a list in braces, or any container of what converts to T.
//
//   store.GetMany({"a", "b"});
//   store.GetMany(keys);              // a std::vector or std::set of std::string, ...
//   store.Hash("h").SetMany(fields);  // a std::map<std::string, std::string>, ...
//
// Lifetime: like a span, it refers to its argument. No string is copied.
#ifndef VIGIL_ITEMS_H_
#define VIGIL_ITEMS_H_

#include <concepts>
#include <cstddef>
#include <initializer_list>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/types/span.h"

#pragma GCC visibility push(default)
namespace vigil {
namespace internal {

// A container whose elements convert to T. Its iterators must return references to stored elements,
// because a view of a temporary would dangle.
template <typename Container, typename T>
concept ContainerOf = requires(const Container& container) {
  { *std::begin(container) } -> std::convertible_to<T>;
  requires std::is_lvalue_reference_v<decltype(*std::begin(container))>;
};

template <typename T>
concept BytesButNoLiteral = std::convertible_to<T, const char*> &&
    !std::same_as<std::remove_extent_t<std::remove_reference_t<T>>, const char>;

}  // namespace internal

// A parameter that takes one key, value, name or other string. Pass whatever converts to a
// std::string_view.
//
// A std::string_view would also accept {"41", "42"}, as the bytes between the two addresses, and
// {"user", 42}, as 42 bytes. The call would then succeed with other bytes. OneString refuses both.
// If you do mean such a range, write std::string_view(first, last) or std::string_view(text, count).
class OneString : public std::string_view {
 public:
  constexpr OneString() = default;
  template <std::convertible_to<std::string_view> Text>
  constexpr OneString(Text&& text)  // Intentionally implicit.
      : std::string_view(AsView(std::forward<Text>(text))) {}
  template <internal::BytesButNoLiteral Bytes>
  constexpr OneString(Bytes&& bytes, size_t count) : std::string_view(bytes, count) {}
  template <std::contiguous_iterator Iterator>
  constexpr OneString(Iterator first, Iterator last) requires(!std::is_pointer_v<Iterator>)
      : std::string_view(first, last) {}
  OneString(const char*, const char*) = delete;  // See DeleteMany and its like.

 private:
  // Converts implicitly. A cast would be ambiguous for a type with several conversions.
  static constexpr std::string_view AsView(std::string_view text) { return text; }
};

namespace internal {

// The type that an item in braces has before it becomes a T. Its strings are OneStrings, so that
// {{"41", "42"}, "43"} does not compile.
template <typename T>
struct Braced : std::type_identity<T> {};
template <>
struct Braced<std::string_view> : std::type_identity<OneString> {};
template <typename First, typename Second>
struct Braced<std::pair<First, Second>>
    : std::type_identity<std::pair<typename Braced<First>::type, typename Braced<Second>::type>> {};

// What {"41", "42"} converts to besides a string. See OneString.
struct TwoStrings {
  TwoStrings(const char*, const char*) {}
};

// A std::vector<std::string> whose list in braces refuses {{"red", "blue"}, "green"}.
struct StringVector : std::vector<std::string> {
  struct Item : std::string {
    template <typename Text>
    requires std::constructible_from<std::string, Text> Item(Text&& text)
        : std::string(std::forward<Text>(text)) {}
    Item(const char*, const char*) = delete;
  };

  StringVector() = default;
  StringVector(vector strings) : vector(std::move(strings)) {}
  StringVector(std::initializer_list<Item> items) : vector(items.begin(), items.end()) {}
  template <std::input_iterator Iterator>
  StringVector(Iterator first, Iterator last) : vector(first, last) {}
};
template <typename T>
using BaseOfOwned =
    std::conditional_t<std::is_same_v<T, std::vector<std::string>>, StringVector, T>;

}  // namespace internal

template <typename T>
class Items : public absl::Span<const T> {
  using Braced = typename internal::Braced<T>::type;
  // Room for the items of a short list, so that the call allocates nothing.
  union Buffer {
    Buffer() {}
    T items[8];
  };

 public:
  Items() = default;
  Items(const T* items, size_t count) : View(items, count) {}
  Items(std::initializer_list<T> items) requires std::same_as<T, Braced>
      : View(items.begin(), items.size()) {}
  // Like the list, `buffer` lives until the end of the caller's statement.
  Items(std::initializer_list<Braced> items,
        Buffer&& buffer = {}) requires(!std::same_as<T, Braced>)
      : View(buffer.items, items.size()) {
    if (items.size() <= std::size(buffer.items)) {
      std::uninitialized_copy(items.begin(), items.end(), buffer.items);
    } else {
      Convert(items);
    }
  }
  template <internal::ContainerOf<T> Container>
  Items(const Container& items) {  // Intentionally implicit.
    if constexpr (std::is_convertible_v<const Container&, View>) {
      View::operator=(View(items));
    } else {
      Convert(items);
    }
  }

 private:
  using View = absl::Span<const T>;

  void Convert(const auto& items) {
    converted_ = std::make_shared<std::vector<T>>(std::begin(items), std::end(items));
    View::operator=(View(*converted_));
  }

  std::shared_ptr<const std::vector<T>> converted_;
};

// Wraps a std::string, std::vector or std::optional that is a member of an options struct. Use it
// like a T.
//
// Within a co_await expression, g++ 12 copies the members of a temporary aggregate bit by bit, and
// then destroys both objects (GCC bug 99576). To prevent a double free, an Owned stores its own
// address. A bitwise duplicate finds that the address is not its own, and frees nothing. An Owned
// has no move operations, because moving from the duplicate would take memory that the original
// still frees.
template <typename T>
class Owned : public internal::BaseOfOwned<T> {
  using Base = internal::BaseOfOwned<T>;
  static constexpr bool kIsString =
      std::is_same_v<T, std::string> || std::is_same_v<T, std::optional<std::string>>;

 public:
  using Base::Base;
  Owned() = default;
  // These refuse what OneString refuses.
  Owned(const char*, const char*) requires kIsString = delete;
  Owned(const char*, size_t) requires kIsString = delete;
  Owned(std::initializer_list<internal::TwoStrings>) requires kIsString = delete;
  Owned(T value) : Base(std::move(value)) {}
  Owned(const Owned& other) : Base(static_cast<const T&>(other)) {}
  Owned& operator=(const Owned& other) {
    if (this != &other) T::operator=(static_cast<const T&>(other));
    return *this;
  }
  // An assignment of a list in braces goes through the constructors.
  template <typename Other>
  Owned& operator=(Other&& other) requires(std::is_assignable_v<T&, Other> &&
                                           !std::is_same_v<std::remove_cvref_t<Other>, Owned>) {
    T::operator=(std::forward<Other>(other));
    return *this;
  }
  ~Owned() {
    if (self_ != this) std::construct_at(static_cast<T*>(this));
  }

 private:
  const Owned* self_ = this;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_ITEMS_H_
