// Includes the parts of asio that the port uses, under a private namespace name. The application
// may link another version of asio, whose inline functions would otherwise clash with ours.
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

// Naming the concrete executor type avoids the indirect calls of asio's type-erased default.
using Socket =
    asio::basic_stream_socket<asio::generic::stream_protocol, asio::io_context::executor_type>;
using Timer = asio::basic_waitable_timer<std::chrono::steady_clock,
                                         asio::wait_traits<std::chrono::steady_clock>,
                                         asio::io_context::executor_type>;

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_NET_ASIO_H_
