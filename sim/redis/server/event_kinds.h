// The kinds of a server's kernel events. Their values are hashed into the run's fingerprint.
#pragma once

#include <cstdint>

namespace holdfast::sim::redis {

inline constexpr std::uint32_t kKeyExpires = 0x5201;
inline constexpr std::uint32_t kActiveExpiry = 0x5202;
inline constexpr std::uint32_t kStreamResumes = 0x5203;
inline constexpr std::uint32_t kStreamDeparts = 0x5204;
inline constexpr std::uint32_t kReplicationCron = 0x5205;
inline constexpr std::uint32_t kTransferEnds = 0x5206;
inline constexpr std::uint32_t kWaitEnds = 0x5208;
inline constexpr std::uint32_t kFsyncDone = 0x5209;
inline constexpr std::uint32_t kPauseEnds = 0x520a;
inline constexpr std::uint32_t kShutdown = 0x520b;
inline constexpr std::uint32_t kScriptStepEnds = 0x520c;
inline constexpr std::uint32_t kSentinelTick = 0x5220;
inline constexpr std::uint32_t kClusterTick = 0x5230;
inline constexpr std::uint32_t kFailoverPoll = 0x5221;
inline constexpr std::uint32_t kLoaded = 0x5232;
inline constexpr std::uint32_t kShutdownTick = 0x5233;
inline constexpr std::uint32_t kIdleClients = 0x5234;
inline constexpr std::uint32_t kTooManyClients = 0x5235;

}  // namespace holdfast::sim::redis
