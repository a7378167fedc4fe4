// StolenTime: for how long the host of a virtual machine did not run its cores although they had
// work. If that is more than 1 % of the time, a 99th percentile says more about the host than about
// the program.
#ifndef VIGIL_TESTS_BENCHMARKS_HARNESS_STOLEN_TIME_H_
#define VIGIL_TESTS_BENCHMARKS_HARNESS_STOLEN_TIME_H_

#include <fstream>
#include <string>

namespace vigil::bench {

class StolenTime {
 public:
  // Of the time of all cores since the construction.
  double percent() const {
    const Ticks now = Read();
    if (now.all == begin_.all) return 0;
    return 100 * (now.stolen - begin_.stolen) / (now.all - begin_.all);
  }

 private:
  struct Ticks {
    double all = 0;
    double stolen = 0;
  };

  static Ticks Read() {
    constexpr int kColumns = 8;  // the last of them is "steal", see proc(5)
    std::ifstream stat("/proc/stat");
    std::string name;
    stat >> name;
    Ticks ticks;
    for (int i = 0; i < kColumns && stat >> ticks.stolen; ++i) ticks.all += ticks.stolen;
    return ticks;
  }

  const Ticks begin_ = Read();
};

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_HARNESS_STOLEN_TIME_H_
