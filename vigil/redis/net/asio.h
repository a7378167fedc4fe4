// The parts of asio that the port uses, in a namespace of their own: the
// application may have another version of it, whose inline functions differ.
#ifndef VIGIL_REDIS_NET_ASIO_H_
#define VIGIL_REDIS_NET_ASIO_H_

#define ASIO_DISABLE_VISIBILITY
#define asio vigil_asio

#include <asio/executor_work_guard.hpp>
#include <asio/generic/stream_protocol.hpp>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/ssl/context.hpp>
#include <asio/ssl/stream.hpp>
#include <asio/steady_timer.hpp>
#include <chrono>

namespace vigil::redis {

// With the executor's own type, no call is indirect.
using Socket =
    asio::basic_stream_socket<asio::generic::stream_protocol, asio::io_context::executor_type>;
using Timer = asio::basic_waitable_timer<std::chrono::steady_clock,
                                         asio::wait_traits<std::chrono::steady_clock>,
                                         asio::io_context::executor_type>;

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_NET_ASIO_H_
