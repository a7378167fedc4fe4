# cmake -DFROM=file -DTO=file -P embed.cmake: writes a file's bytes as a C++ initializer list.
file(READ ${FROM} bytes HEX)
string(REGEX REPLACE "(..)" "0x\\1," bytes ${bytes})
file(WRITE ${TO} "${bytes}\n")
