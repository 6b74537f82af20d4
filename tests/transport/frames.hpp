#pragma once

// The numbers of HTTP/2 (RFC 9113, section 6), for the scripts of raw peers.
namespace norikv::test::frames {

// Types
inline constexpr int data = 0;
inline constexpr int headers = 1;
inline constexpr int rst_stream = 3;
inline constexpr int settings = 4;
inline constexpr int ping = 6;
inline constexpr int goaway = 7;
inline constexpr int window_update = 8;
inline constexpr int continuation = 9;

// Flags
inline constexpr int end_stream = 1;
inline constexpr int ack = 1;
inline constexpr int end_headers = 4;
inline constexpr int padded = 8;

}  // namespace norikv::test::frames
