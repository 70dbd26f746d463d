// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Guest;

/// <summary>A time since 1970. The nanoseconds are never negative.</summary>
internal readonly record struct FileTime(long Seconds, long Nanoseconds);
