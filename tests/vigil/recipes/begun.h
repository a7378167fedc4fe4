// Begun: a coroutine that begins at once, and tells of its end.
#ifndef VIGIL_TESTS_VIGIL_RECIPES_BEGUN_H_
#define VIGIL_TESTS_VIGIL_RECIPES_BEGUN_H_

#include <coroutine>
#include <exception>
#include <future>

namespace vigil {

struct Begun {
  struct promise_type : std::promise<void> {
    Begun get_return_object() { return {get_future()}; }
    std::suspend_never initial_suspend() { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() { set_value(); }
    void unhandled_exception() { set_exception(std::current_exception()); }
  };
  std::future<void> ended;
};

}  // namespace vigil

#endif  // VIGIL_TESTS_VIGIL_RECIPES_BEGUN_H_
