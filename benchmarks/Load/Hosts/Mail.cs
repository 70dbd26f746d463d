// SPDX-License-Identifier: Apache-2.0
namespace Load.Hosts;

/// <summary>The request of an empty job.</summary>
/// <param name="Sent">The timestamp of its enqueue, or 0 if its latency is not measured.</param>
public sealed record Mail(long Sent);
