// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Dashboard;

/// <summary>A single-use dashboard sign-in link. Immutable.</summary>
/// <param name="Address">The URL to open in a browser. Anyone who has it can redeem it.</param>
/// <param name="ExpiresAt">When the link expires.</param>
internal sealed record DashboardLink(Uri Address, DateTimeOffset ExpiresAt);
