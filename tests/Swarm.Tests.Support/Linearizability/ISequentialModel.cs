// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>
/// Describes the behaviour of an object whose operations run one after the other. Implementations must be thread-safe, and return the same
/// result for the same input.
/// </summary>
/// <typeparam name="TState">The type of the state. It must be immutable and compare by value.</typeparam>
/// <typeparam name="TInput">The type of a request.</typeparam>
/// <typeparam name="TOutput">The type of a response.</typeparam>
internal interface ISequentialModel<TState, TInput, TOutput>
    where TState : notnull
{
    /// <summary>Gets the state before the first operation.</summary>
    TState Initial { get; }

    /// <summary>Runs one operation.</summary>
    /// <param name="state">The state before the operation.</param>
    /// <param name="operation">The operation. If its outcome is unknown, ignore its output and accept any response.</param>
    /// <param name="next">The state after the operation. It has no meaning if the result is false.</param>
    /// <returns>True if the object can give this response in this state.</returns>
    bool Step(TState state, HistoryOperation<TInput, TOutput> operation, out TState next);

    /// <summary>
    /// Gets the independent part of the object that an operation uses. Operations with different keys never affect each other.
    /// </summary>
    /// <returns>The key; an empty string if the object has only one part.</returns>
    string KeyOf(TInput input) => "";
}
