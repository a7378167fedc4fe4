# The generated code is a library of its own, so that it is compiled once, and without our warnings.
set(out ${CMAKE_CURRENT_BINARY_DIR})
add_custom_command(
  OUTPUT ${out}/shop.pb.cc ${out}/shop.pb.h ${out}/shop.grpc.pb.cc ${out}/shop.grpc.pb.h
  COMMAND protobuf::protoc --proto_path=${CMAKE_CURRENT_SOURCE_DIR} --cpp_out=${out} --grpc_out=${out}
    --plugin=protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin> shop.proto
  DEPENDS shop.proto
  VERBATIM)
add_library(shop_proto STATIC ${out}/shop.pb.cc ${out}/shop.grpc.pb.cc)
target_include_directories(shop_proto SYSTEM PUBLIC ${out})
target_link_libraries(shop_proto PUBLIC gRPC::grpc++ protobuf::libprotobuf)
# With assertions, gRPC's headers call a function that some releases of Abseil lack
# (abseil/abseil-cpp#1624).
target_compile_definitions(shop_proto PUBLIC NDEBUG)

foreach(name IN ITEMS shop catalog client)
  add_executable(grpc_${name} ${name}.cc)
  target_link_libraries(grpc_${name} PRIVATE shop_proto vigil_warnings)
endforeach()
target_link_libraries(grpc_shop PRIVATE vigil::vigil absl::strings)

if(TARGET install_tests)
  add_dependencies(install_tests grpc_shop grpc_catalog grpc_client)
endif()
