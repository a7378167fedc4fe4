// The text of the numbers that IncrementFloat adds, as Redis' INCRBYFLOAT reads
// and writes it.
//
// They are added as long double, and rounded to 17 decimals. That hides the
// error of the binary form in everyday sums: 0.1 + 0.2 is 0.3. As in Redis, the
// last digits of other sums depend on the processor's long double.
//
// Pure, whatever the locale of the process is.
#ifndef VIGIL_ENGINE_BASE_DECIMAL_H_
#define VIGIL_ENGINE_BASE_DECIMAL_H_

#include <optional>
#include <string>
#include <string_view>

namespace vigil {

// Accepts what strtold does ("+1.5", "5e3", "0x10", "inf"), but no space before
// or text after it, no NaN, and nothing beyond the range of the type.
std::optional<long double> ParseDecimal(std::string_view text);

// Without an exponent, trailing zeros or "-0". REQUIRES: it is finite.
std::string FormatDecimal(long double number);

// The number that the programmer wrote, and that a client would send to Redis:
// 0.1 for the double nearest to 0.1. nullopt for NaN.
std::optional<long double> ToDecimal(double number);

// The double nearest to the result of FormatDecimal, or an infinity.
double ToDouble(const std::string& decimal);

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_DECIMAL_H_
