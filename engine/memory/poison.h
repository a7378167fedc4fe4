// Macros that let our allocators poison free memory, as AddressSanitizer's own malloc does.
#ifndef VIGIL_ENGINE_MEMORY_POISON_H_
#define VIGIL_ENGINE_MEMORY_POISON_H_

#if defined(__SANITIZE_ADDRESS__)
#define VIGIL_ASAN 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define VIGIL_ASAN 1
#endif
#endif
#ifdef VIGIL_ASAN
#include <sanitizer/asan_interface.h>
#else
#define ASAN_POISON_MEMORY_REGION(address, bytes) ((void)(address))
#define ASAN_UNPOISON_MEMORY_REGION(address, bytes) ((void)(address))
#endif

#endif  // VIGIL_ENGINE_MEMORY_POISON_H_
