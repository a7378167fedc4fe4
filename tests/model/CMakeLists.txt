vigil_library(vigil_model SOURCES *.cc */*.cc EXCEPT "_(main|test).cc$"
  LINK absl::flat_hash_set absl::hash absl::strings absl::str_format)
vigil_program(model_search SOURCES model_main.cc LINK vigil_model)

# Every scope and variant of the table, and that the model decides as the product does.
# Sanitizers have nothing to find in the long searches, which run none of the product.
set(tests *_test.cc */*_test.cc)
if(VIGIL_SANITIZE)
  set(tests faithful_test.cc)
endif()
vigil_test(model_test model SOURCES ${tests} LINK vigil_model vigil_sentinel
  SWEEPS Branches.TheDesign* */design_in_replica_power */design_in_two_changes
    */design_in_witnesses */design_in_four */design_in_bootstrap */design_in_replace
    */design_in_three_power */design_in_unclean */design_in_grow_pair* */design_in_shrink_three
    */*_in_mixed_disks)
