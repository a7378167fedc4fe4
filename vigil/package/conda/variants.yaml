# The compiler, and the oldest glibc on which the package runs.
cxx_compiler: [gxx]
c_stdlib: [sysroot]
c_stdlib_version: ["2.34"]  # vigil-server calls closefrom.
