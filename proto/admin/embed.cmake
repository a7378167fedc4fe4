# cmake -DFROM=file -DTO=file -P embed.cmake: the bytes of a file, as a list for C++.
file(READ ${FROM} bytes HEX)
string(REGEX REPLACE "(..)" "0x\\1," bytes ${bytes})
file(WRITE ${TO} "${bytes}\n")
