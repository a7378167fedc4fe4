# A program of its own, because it replaces operator new and mmap.
vigil_test(allocation_test unit PRIVATE_STORE SOURCES *.cc
  LINK vigil_collection_checks vigil_memory_storage vigil_test_group
  EXHAUSTIVE FailedAllocationInAGroup.NoThread*)
target_link_options(allocation_test PRIVATE -Wl,--wrap=mmap)
