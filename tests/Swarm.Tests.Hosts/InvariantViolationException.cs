// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests.Hosts;

/// <summary>Thrown when a simulation invariant is violated.</summary>
#pragma warning disable CA1032, CA1064 // Only the scenario catches it.
internal sealed class InvariantViolationException(string message) : Exception(message);
