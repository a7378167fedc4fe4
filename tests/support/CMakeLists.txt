vigil_library(vigil_mutation SOURCES mutation.cc LINK vigil_engine)
vigil_library(vigil_memory_storage SOURCES fakes/memory_storage.cc LINK vigil_mutation)
vigil_library(vigil_collection_checks SOURCES collections/*.cc LINK vigil_mutation absl::flat_hash_set)
if(VIGIL_SANITIZE MATCHES "address")
  add_library(vigil_thread_arguments OBJECT thread_arguments.cc)
endif()
if(VIGIL_BUILD_TESTS)
  vigil_library(vigil_fakes SOURCES fakes/*.cc EXCEPT "/memory_storage.cc$" PCH vigil_test_pch
    LINK vigil_memory_storage vigil_in_process vigil_front OpenSSL::Crypto GTest::gmock)

  # A release of Abseil may lack a function that gRPC's headers call while assertions are on
  # (abseil/abseil-cpp#1624). The tests that call gRPC themselves bring it.
  include(CheckCXXSourceCompiles)
  set(CMAKE_REQUIRED_LIBRARIES absl::synchronization)
  set(mutex_h "#include <absl/synchronization/mutex.h>\n")
  check_cxx_source_compiles("${mutex_h}int main() { absl::Mutex mutex; }" VIGIL_ABSL_HAS_DTOR)
  if(NOT VIGIL_ABSL_HAS_DTOR)
    file(CONFIGURE OUTPUT mutex_dtor.cc
      CONTENT "${mutex_h}#ifndef NDEBUG\nvoid absl::Mutex::Dtor() {}\n#endif\n")
    target_sources(vigil_fakes PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/mutex_dtor.cc)
  endif()
endif()
