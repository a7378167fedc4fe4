// Functions that add the data commands to a CommandTable. There is a group of commands for each
// data type, and there are groups for keys of any type.
#ifndef VIGIL_REDIS_TYPES_GROUPS_H_
#define VIGIL_REDIS_TYPES_GROUPS_H_

#include "vigil/redis/dispatch/command_table.h"

namespace vigil::redis {

// Key ranges and flags that many entries of the command table use.
inline constexpr KeyRange kKey{1, 1, 1}, kSecondKey{2, 2, 1};
inline constexpr KeyRange kTwoKeys{1, 2, 1}, kEachKey{1, -1, 1};
inline constexpr uint32_t kGrows = kWrite | kDenyOom;

void AddKeyCommands(CommandTable& table);
void AddObjectCommands(CommandTable& table);
void AddSortCommands(CommandTable& table);
void AddStringCommands(CommandTable& table);
void AddHyperLogLogCommands(CommandTable& table);
void AddBitmapCommands(CommandTable& table);
void AddHashCommands(CommandTable& table);
void AddHashExpiryCommands(CommandTable& table);
void AddSetCommands(CommandTable& table);
void AddSortedSetCommands(CommandTable& table);
void AddGeoCommands(CommandTable& table);
void AddListCommands(CommandTable& table);
void AddStreamCommands(CommandTable& table);
void AddStreamReadCommands(CommandTable& table);
void AddStreamGroupCommands(CommandTable& table);
void AddStreamInfoCommands(CommandTable& table);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_TYPES_GROUPS_H_
