// The program vigil-host. All its code is in libvigil-c, so that the Python wheel contains only one
// copy of the node's code.
#include "vigil/c/package_calls.h"

int main(int count, char** arguments) { return vigil_host_main(count, arguments); }
