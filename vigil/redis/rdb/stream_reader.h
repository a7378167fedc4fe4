// Reads the value of a stream. Pure.
//
//   stream  | nodes | length | last id | counters | groups | idempotent producers |
//   node    | base id | listpack: live | deleted | shared names | 0 | entry | entry | ... |
//   entry   | flags | id - base id | values, or names and values | how many items these were |
//   group   | name | last id | entries read | pending entries | consumers | released ids |
//
// A group's pending entries come before their owners, so they are held in memory.
#ifndef VIGIL_REDIS_RDB_STREAM_READER_H_
#define VIGIL_REDIS_RDB_STREAM_READER_H_

#include "vigil/redis/rdb/value_reader.h"

namespace vigil::redis::rdb {

void ReadStream(Input& in, Encoding encoding, ValueReader& value);

}  // namespace vigil::redis::rdb

#endif  // VIGIL_REDIS_RDB_STREAM_READER_H_
