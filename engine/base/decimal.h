// Parses and formats the numbers of IncrementFloat in the same way as Redis' INCRBYFLOAT.
//
// The numbers are added as long double, and rounded to 17 decimals. The rounding hides the binary
// representation error in everyday sums: 0.1 + 0.2 is 0.3. As in Redis, the last digits of other
// sums depend on the processor's long double.
//
// The functions are pure, and do not depend on the locale of the process.
#ifndef VIGIL_ENGINE_BASE_DECIMAL_H_
#define VIGIL_ENGINE_BASE_DECIMAL_H_

#include <optional>
#include <string>
#include <string_view>

namespace vigil {

// Parses the same syntax as strtold ("+1.5", "5e3", "0x10", "inf"). Returns nullopt for leading
// spaces, trailing text, NaN, and numbers outside the range of long double.
std::optional<long double> ParseDecimal(std::string_view text);

// Formats `number` without an exponent or trailing zeros. Negative zero becomes "0".
// REQUIRES: `number` is finite.
std::string FormatDecimal(long double number);

// Converts `number` through its shortest decimal form, which is what the programmer wrote and what
// a client would send to Redis. The double nearest to 0.1 becomes 0.1. Returns nullopt for NaN.
std::optional<long double> ToDecimal(double number);

// Converts a result of FormatDecimal to the nearest double. Returns an infinity on overflow.
double ToDouble(const std::string& decimal);

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_DECIMAL_H_
