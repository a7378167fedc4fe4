# Generated code in a library of its own: compiled once, without our warnings.
file(GLOB protos CONFIGURE_DEPENDS *.proto)
set(include ${CMAKE_CURRENT_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${include})
set(generated "")
foreach(file IN LISTS protos)
  cmake_path(GET file STEM stem)
  set(out ${include}/proto/${stem})
  add_custom_command(
    OUTPUT ${out}.pb.cc ${out}.pb.h
    COMMAND protobuf::protoc --proto_path=${PROJECT_SOURCE_DIR} --cpp_out=${include} ${file}
    DEPENDS ${protos}  # All files, because one file may import another
    COMMENT "Generating ${stem}.pb"
    VERBATIM)
  # No unity build, because every generated file defines the same static names.
  set_source_files_properties(${out}.pb.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
  list(APPEND generated ${out}.pb.cc)
endforeach()

# admin/ gets no generated code, only descriptors (README.md).
file(GLOB admin CONFIGURE_DEPENDS admin/*.proto)
set(out ${include}/proto/admin_descriptors)
add_custom_command(
  OUTPUT ${out}.inc
  COMMAND protobuf::protoc --proto_path=${PROJECT_SOURCE_DIR} --include_imports
    --descriptor_set_out=${out}.bin ${admin}
  COMMAND ${CMAKE_COMMAND} -DFROM=${out}.bin -DTO=${out}.inc
    -P ${CMAKE_CURRENT_SOURCE_DIR}/admin/embed.cmake
  DEPENDS ${admin} admin/embed.cmake
  COMMENT "Generating admin_descriptors.inc"
  VERBATIM)
list(APPEND generated ${out}.inc)

add_library(vigil_proto STATIC ${generated})
target_include_directories(vigil_proto SYSTEM PUBLIC ${include})
# Disable protobuf's assertions, which do not check Vigil's code.
target_compile_definitions(vigil_proto PRIVATE NDEBUG)
if(VIGIL_SANITIZE)
  target_compile_options(vigil_proto PRIVATE -O0)  # Compiles faster.
elseif(vigil_proto IN_LIST VIGIL_LESS_OPTIMIZED)
  target_compile_options(vigil_proto PRIVATE -Og)
endif()
target_link_libraries(vigil_proto PUBLIC protobuf::libprotobuf gRPC::grpc++)
set_property(GLOBAL APPEND PROPERTY VIGIL_LAYERS vigil_proto)
