// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>A job without arguments. A schedule of <c>AddSchedule</c> adds one at each planned time. Immutable.</summary>
public sealed record EmptyJob;
