// vigil-host. All of its code is in libvigil-c, so that a wheel holds the node only once.
#include "vigil/c.h"

int main(int count, char** arguments) { return vigil_host_main(count, arguments); }
