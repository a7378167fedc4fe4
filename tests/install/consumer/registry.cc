// Links vigil::postgres. Validate() calls libpq, but needs no database.
#include <vigil/postgres_registry.h>

int main() { return vigil::PostgresRegistry("postgresql://shop@db/shop")->Validate().ok() ? 0 : 1; }
