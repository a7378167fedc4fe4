# The handles of all types, on a private store.
vigil_test(collections_test unit PRIVATE_STORE SOURCES *_test.cc LINK vigil_node vigil_recipes)
