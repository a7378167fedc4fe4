# Child processes and their supervision, for the demo, the tests and the benchmarks. It needs no
# GoogleTest: the demo is built without.
set(uses_a_node "/(data_set|node_process).cc$")
vigil_library(vigil_process SOURCES *.cc EXCEPT ${uses_a_node}
  LINK absl::statusor absl::strings absl::str_format absl::time)
vigil_library(vigil_node_process SOURCES *.cc ONLY ${uses_a_node} LINK vigil_process vigil::vigil)
