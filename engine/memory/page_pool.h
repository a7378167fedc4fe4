// PagePool: takes pages of one size from the system, for the slabs of a data set, and returns them.
//
// Pages are cut from regions that grow with the store, so that a small store stays small. A region
// is used from both ends:
//
//   begin │ taken │ ready: huge pages, prepared │ ...free... │ taken: ordinary │ end
//                                        front_ ─▶          ◀─ back_
//
// Without huge pages, a random read of a large store misses the TLB as well as the cache. But the
// first touch of a huge page takes the system milliseconds (4.5 were measured on a virtual
// machine), and no writer shall wait for that.
// So the next few megabytes are prepared in the background as huge pages.
// Writers that outrun the preparation get ordinary pages from the other end.
// While a data set is loaded, nobody waits for a single key, so all pages are huge from the first
// touch on.
//
// A freed page is kept for reuse, up to a limit. Memory beyond the limit is returned to the system
// in the background, because returning it interrupts other processors, and the thread that frees a
// page holds a lock.
//
// Thread-safety: thread-safe. Lifetime: the pool must outlive the slabs that use it.
#ifndef VIGIL_ENGINE_MEMORY_PAGE_POOL_H_
#define VIGIL_ENGINE_MEMORY_PAGE_POOL_H_

#include <cstddef>
#include <deque>
#include <vector>

#include "engine/concurrency/mutex.h"
#include "engine/concurrency/signal.h"
#include "engine/memory/page_source.h"

namespace vigil::engine {

class PagePool final : public PageSource {
 public:
  // The pool prepares no pages beyond `max_memory`. Zero means no limit.
  explicit PagePool(size_t max_memory = 0) : max_memory_(max_memory) {}
  ~PagePool() override;
  PagePool(const PagePool&) = delete;
  PagePool& operator=(const PagePool&) = delete;

  void* Take() override;
  void Give(void* page) override;

  void SetMaxMemory(size_t max_memory) {
    MutexLock lock(mu_);
    max_memory_ = max_memory;
  }

  // Call these before and after loading a data set from disk or from a master.
  void BeginLoading();
  void EndLoading();

  // Prepares huge pages for the next calls of Take(). Call it when wakeup() was notified, from one
  // thread at a time.
  void Prepare();
  // Returns idle pages beyond the limit to the system. Call it in the same way as Prepare().
  void ReturnIdle();
  // Returns the signal that is notified when Prepare() or ReturnIdle() has something to do. Other
  // components may notify it, too, if the same background thread does their work.
  Signal& wakeup() { return wakeup_; }

  // Return the bytes of the pages in use, and of the free pages that are kept for reuse.
  size_t used_bytes() const;
  size_t idle_bytes() const;
  size_t ready_bytes() const;  // Returns the bytes of prepared huge pages not yet in use.

 private:
  // A range of memory.
  struct Chunk {
    char* begin = nullptr;
    char* end = nullptr;

    size_t bytes() const { return static_cast<size_t>(end - begin); }
    bool empty() const { return begin == end; }
  };
  void Grow() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void NextChunk() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  size_t IdleMax() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  size_t AheadMax() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Whether Prepare() has something to do.
  bool Low() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  mutable Mutex mu_;
  size_t max_memory_ ABSL_GUARDED_BY(mu_);
  bool loading_ ABSL_GUARDED_BY(mu_) = false;
  std::vector<Chunk> regions_ ABSL_GUARDED_BY(mu_);  // The ranges that mmap returned.
  // The free part of the newest region.
  char* front_ ABSL_GUARDED_BY(mu_) = nullptr;
  char* back_ ABSL_GUARDED_BY(mu_) = nullptr;
  std::deque<Chunk> ready_ ABSL_GUARDED_BY(mu_);  // Prepared huge pages that are still unused.
  Chunk present_ ABSL_GUARDED_BY(mu_);            // The chunk from which new pages are taken.
  std::deque<void*> idle_ ABSL_GUARDED_BY(mu_);   // Freed pages that are still resident.
  std::deque<void*> cold_ ABSL_GUARDED_BY(mu_);   // Freed pages that were returned to the system.
  size_t used_ ABSL_GUARDED_BY(mu_) = 0;          // The number of pages in use.
  Signal wakeup_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_MEMORY_PAGE_POOL_H_
