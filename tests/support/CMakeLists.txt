vigil_library(vigil_memory_storage SOURCES fakes/memory_storage.cc LINK vigil_engine)
if(VIGIL_BUILD_TESTS)
  vigil_library(vigil_fakes SOURCES fakes/*.cc EXCEPT "/memory_storage.cc$" PCH vigil_test_pch
    LINK vigil_memory_storage vigil_front OpenSSL::Crypto GTest::gmock)
endif()
