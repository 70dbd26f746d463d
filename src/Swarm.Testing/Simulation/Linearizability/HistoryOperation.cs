// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Simulation;

/// <summary>An operation in a history. Histories do not contain rejected operations, because these had no effect.</summary>
/// <typeparam name="TInput">The type of a request.</typeparam>
/// <typeparam name="TOutput">The type of a response.</typeparam>
/// <param name="Client">The client that called the operation.</param>
/// <param name="Call">The sequence number of the call.</param>
/// <param name="Return">The sequence number of the response, higher than <paramref name="Call"/>; <see cref="long.MaxValue"/> if the
/// outcome is unknown.</param>
/// <param name="Input">The request.</param>
/// <param name="Output">The response. It has no meaning if the outcome is unknown.</param>
internal sealed record HistoryOperation<TInput, TOutput>(int Client, long Call, long Return, TInput Input, TOutput? Output)
{
    /// <summary>Gets whether the outcome is unknown. Such an operation can take effect at any time after its call, or never.</summary>
    public bool IsOutcomeUnknown => Return == long.MaxValue;
}
