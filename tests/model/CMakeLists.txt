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
  SWEEPS */design_in_*_* */*_in_witnesses */design_in_four Branches.TheDesign*)
