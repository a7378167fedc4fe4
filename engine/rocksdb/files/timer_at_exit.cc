// Keeps RocksDB from destroying its static Timer at exit().
//
// Every database starts the Timer's thread, and no option prevents that. In a forked child the
// thread is missing, so the destructor waits for it for ever, and the child cannot exit. RocksDB
// 11.8 never destroys the Timer; 7.8 does.
// The destructor is an inline function, and so a weak symbol, which this definition replaces.
// RocksDB has no other Timer.
#include "rocksdb/version.h"

#if ROCKSDB_MAJOR < 11

namespace vigil::engine {

[[gnu::visibility("default")]] void KeepRocksDbTimer(void* timer) __asm__(
    "_ZN7rocksdb5TimerD1Ev");  // rocksdb::Timer::~Timer()

[[gnu::used]] void KeepRocksDbTimer(void*) {}

}  // namespace vigil::engine

#endif
