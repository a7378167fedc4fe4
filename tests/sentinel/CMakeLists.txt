vigil_library(vigil_sentinel_sim SOURCES model_member.cc sim_cluster.cc LINK vigil_sentinel)

vigil_test(sentinel_test unit
  SOURCES *_test.cc */*.cc EXCEPT ${VIGIL_GRPC_FILES}
  TOGETHER failover+protocol+detection+witness
  LINK vigil_sentinel_sim
  SWEEPS RandomFaults.Never* SIMULATION RandomFaults.*)

vigil_test(sentinel_grpc_test unit
  SOURCES */*.cc ONLY ${VIGIL_GRPC_FILES}
  LINK vigil_sentinel_grpc)
