#include "vigil/internal/cache/loader_run.h"

#include <cxxabi.h>

#include <atomic>
#include <exception>
#include <string>
#include <thread>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "engine/base/out_of_memory.h"

namespace vigil {
namespace {

struct LoaderRun {
  ~LoaderRun() {
    if (has_ended) return;
    for (const auto& load : loads) ref->service->Abandon(*load);
  }
  void End(absl::StatusOr<internal::LoadedEntries> loaded) {
    if (!has_ended.exchange(true)) ref->service->Finish(loads, ref->options, std::move(loaded));
  }
  void SetLoaderThread(std::thread::id thread) {
    ref->service->WithCore([&](CacheCore&) {
      for (const auto& load : loads) load->loader_thread = thread;
    });
  }

  std::shared_ptr<const CacheRef> ref;
  std::vector<std::shared_ptr<Load>> loads;
  std::vector<std::string> keys;  // The application's keys, without the cache's prefix.
  std::atomic<bool> has_ended{false};
};

absl::Status Threw(const char* who, const char* what) {
  return absl::UnknownError(absl::StrCat("the ", who, " threw an exception: ", what));
}

}  // namespace

std::exception_ptr RunLoader(const internal::CacheLoader& loader,
                             std::shared_ptr<const CacheRef> ref,
                             std::vector<std::shared_ptr<Load>> loads) {
  const auto run = std::make_shared<LoaderRun>();
  run->ref = std::move(ref);
  run->loads = std::move(loads);
  for (const auto& load : run->loads)
    run->keys.push_back(load->key.substr(load->cache.entry_prefix.size()));
  Done<internal::LoadedEntries> loaded = [run](absl::StatusOr<internal::LoadedEntries> entries) {
    run->End(std::move(entries));
  };

  run->SetLoaderThread(std::this_thread::get_id());
  const absl::Cleanup leave = [&] { run->SetLoaderThread({}); };
  try {
    loader(run->keys, std::move(loaded));
  } catch (const abi::__forced_unwind&) {
    throw;  // The thread was cancelled. The process aborts unless unwinding continues.
  } catch (const std::exception& exception) {
    run->End(Threw("loader", exception.what()));
    return std::current_exception();
  } catch (...) {
    run->End(Threw("loader", "not a std::exception"));
    return std::current_exception();
  }
  return nullptr;
}

void internal::FinishLoad(Done<LoadedEntries>& loaded,
                          absl::FunctionRef<absl::StatusOr<LoadedEntries>()> encode) {
  // If memory runs out, the load is abandoned when `loaded` is destroyed.
  CatchBadAlloc([&] {
    absl::StatusOr<LoadedEntries> entries;
    try {
      entries = encode();
    } catch (const abi::__forced_unwind&) {
      throw;
    } catch (const std::exception& exception) {
      entries = Threw("codec", exception.what());
    } catch (...) {
      entries = Threw("codec", "not a std::exception");
    }
    loaded(std::move(entries));
  });
}

}  // namespace vigil
