// The functions that libvigil-c exports for vigil-host and the Python package, which are always of
// the library's own version. Applications must not call them, and this header is not installed.
// They follow the conventions of vigil/c.h.
#ifndef VIGIL_C_PACKAGE_CALLS_H_
#define VIGIL_C_PACKAGE_CALLS_H_

#include "vigil/c.h"

#pragma GCC visibility push(default)
extern "C" {

// Both are for the file in which Python keeps failed writes of caches while the host is away. The
// first makes sure that `cache` is cleared if a reboot loses the file. The second cancels that for
// all caches.
int vigil_journal_add_fallback(const char* file, const char* cache, vigil_error** error);
int vigil_journal_remove_fallback(const char* file, vigil_error** error);

// Like vigil_cache_get_if_present, but never waits. Returns VIGIL_UNAVAILABLE for all that is not a
// hit, and counts no miss, because Python then asks the port. VIGIL_NOT_FOUND is a cached answer.
int vigil_cache_try_hit(vigil_cache* cache, const char* key, size_t key_size, char** value,
                        size_t* value_size);

// The main() of vigil-host, which must be in the folder of the library. It takes control of the
// whole process.
int vigil_host_main(int count, char** arguments);
}
#pragma GCC visibility pop

#endif  // VIGIL_C_PACKAGE_CALLS_H_
