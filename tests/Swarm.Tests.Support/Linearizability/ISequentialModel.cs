// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>Specifies an object's sequential behavior. Implementations must be thread-safe and deterministic.</summary>
/// <typeparam name="TState">The state type, which must be immutable and have value equality.</typeparam>
/// <typeparam name="TInput">The request type.</typeparam>
/// <typeparam name="TOutput">The response type.</typeparam>
internal interface ISequentialModel<TState, TInput, TOutput>
    where TState : notnull
{
    /// <summary>Gets the state before the first operation.</summary>
    TState Initial { get; }

    /// <summary>Runs one operation.</summary>
    /// <param name="state">The state before the operation.</param>
    /// <param name="operation">The operation. If its outcome is unknown, ignore its output and accept any response.</param>
    /// <param name="next">The state after the operation, which is undefined if the method returns false.</param>
    /// <returns>True if the operation's response is valid in this state.</returns>
    bool Step(TState state, HistoryOperation<TInput, TOutput> operation, out TState next);

    /// <summary>Gets an operation's partition key. Operations with different keys never affect each other.</summary>
    /// <returns>The key, or an empty string if the object is not partitioned.</returns>
    string KeyOf(TInput input) => "";
}
