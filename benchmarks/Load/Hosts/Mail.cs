// SPDX-License-Identifier: Apache-2.0
namespace Load.Hosts;

/// <summary>The payload of an empty job.</summary>
/// <param name="Sent">The timestamp at which it was enqueued, or 0 if its latency is not measured.</param>
public sealed record Mail(long Sent);
