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

// What {"41", "42"} converts to besides a std::string_view. See OneString.
struct TwoStrings {
  TwoStrings(const char*, const char*) {}
};

template <typename T>
concept BytesButNoLiteral = std::convertible_to<T, const char*> &&
    !std::same_as<std::remove_extent_t<std::remove_reference_t<T>>, const char>;

}  // namespace internal

template <typename T>
class Items : public absl::Span<const T> {
 public:
  Items() = default;
  Items(const T* items, size_t count) : View(items, count) {}
  Items(std::initializer_list<T> items) : View(items.begin(), items.size()) {}
  // Refuses {{"41", "42"}}, which would be one item. Write {"41", "42"}.
  Items(std::initializer_list<internal::TwoStrings>) requires std::same_as<T, std::string_view>
  = delete;
  template <internal::ContainerOf<T> Container>
  Items(const Container& items) {  // Intentionally implicit.
    if constexpr (std::is_convertible_v<const Container&, View>) {
      View::operator=(View(items));
    } else {
      converted_ = std::make_shared<std::vector<T>>(std::begin(items), std::end(items));
      View::operator=(View(*converted_));
    }
  }

 private:
  using View = absl::Span<const T>;

  std::shared_ptr<const std::vector<T>> converted_;
};

// A parameter that takes one key, tag, field or element. Pass whatever converts to a
// std::string_view.
//
// A std::string_view would also accept {"41", "42"}, as the bytes between the two addresses, and
// {"user", 42}, as 42 bytes. The call would then succeed on some other key. OneString refuses both.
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

// Wraps a std::string, std::vector or std::optional that is a member of an options struct. Use it
// like a T.
//
// Within a co_await expression, g++ 12 copies the members of a temporary aggregate bit by bit, and
// then destroys both objects (GCC bug 99576). To prevent a double free, an Owned stores its own
// address. A bitwise duplicate finds that the address is not its own, and frees nothing. An Owned
// has no move operations, because moving from the duplicate would take memory that the original
// still frees.
template <typename T>
class Owned : public T {
  static constexpr bool kIsStrings = std::is_same_v<T, std::vector<std::string>>;

 public:
  using T::T;
  Owned() = default;
  // Refuses {{"red", "blue"}}, which would be one string. Write {"red", "blue"}.
  Owned(std::initializer_list<internal::TwoStrings>) requires kIsStrings = delete;
  Owned(T value) : T(std::move(value)) {}
  Owned(const Owned& other) : T(static_cast<const T&>(other)) {}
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
