// SmallFunction: a std::function that stores up to kBytes inline and allocates beyond that. It
// also allocates for a callable whose move may throw. Applications must not use it directly.
//
// A SmallFunction is never empty. After a move, it may only be destroyed or assigned to.
// Thread-safety: that of the callable.
#ifndef VIGIL_SMALL_FUNCTION_H_
#define VIGIL_SMALL_FUNCTION_H_

#include <cstddef>
#include <functional>
#include <new>
#include <type_traits>
#include <utility>

#pragma GCC visibility push(default)
namespace vigil::internal {

template <typename Signature, size_t kBytes>
class SmallFunction;

template <typename Result, typename... Arguments, size_t kBytes>
class SmallFunction<Result(Arguments...), kBytes> {
 public:
  template <typename Callable>
  explicit SmallFunction(Callable callable) {
    constexpr bool kFits = sizeof(Holder<Callable>) <= kBytes &&
                           alignof(Holder<Callable>) <= alignof(void*) &&
                           std::is_nothrow_move_constructible_v<Callable>;
    using Stored = std::conditional_t<kFits, Callable, std::function<Result(Arguments...)>>;
    static_assert(sizeof(Holder<Stored>) <= kBytes);
    held_ = new (storage_) Holder<Stored>(std::move(callable));
  }
  SmallFunction(const SmallFunction& other) : held_(other.held_->CopyTo(storage_)) {}
  SmallFunction(SmallFunction&& other) noexcept : held_(other.held_->MoveTo(storage_)) {}
  SmallFunction& operator=(SmallFunction other) noexcept {
    held_->~Held();
    held_ = other.held_->MoveTo(storage_);
    return *this;
  }
  ~SmallFunction() { held_->~Held(); }

  Result operator()(Arguments... arguments) const {
    return held_->Call(std::forward<Arguments>(arguments)...);
  }

 private:
  struct Held {
    virtual ~Held() = default;
    virtual Result Call(Arguments&&... arguments) = 0;
    virtual Held* CopyTo(void* storage) const = 0;
    virtual Held* MoveTo(void* storage) noexcept = 0;
  };
  template <typename Callable>
  struct Holder final : Held {
    explicit Holder(Callable&& moved) : callable(std::move(moved)) {}
    explicit Holder(const Callable& copied) : callable(copied) {}

    Result Call(Arguments&&... arguments) override {
      return callable(std::forward<Arguments>(arguments)...);
    }
    Held* CopyTo(void* storage) const override { return new (storage) Holder(callable); }
    Held* MoveTo(void* storage) noexcept override {
      return new (storage) Holder(std::move(callable));
    }

    Callable callable;
  };

  alignas(void*) std::byte storage_[kBytes];
  Held* held_;  // Points into `storage_`.
};

}  // namespace vigil::internal
#pragma GCC visibility pop

#endif  // VIGIL_SMALL_FUNCTION_H_
