# A library, so that the tests of its parts need not compile them again.
vigil_library(vigil_demo SOURCES *.cc EXCEPT "/main.cc$"
  LINK vigil_node_process absl::flat_hash_map absl::flat_hash_set)
vigil_program(three_node_demo SOURCES main.cc LINK vigil_demo)
