// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>Records a concurrent history, ordering events with a single counter rather than clocks. This type is thread-safe.</summary>
/// <typeparam name="TInput">The request type.</typeparam>
/// <typeparam name="TOutput">The response type.</typeparam>
internal sealed class HistoryRecorder<TInput, TOutput>
{
    private readonly Lock _gate = new();
    private readonly Dictionary<long, (int Client, TInput Input)> _open = [];
    private readonly List<HistoryOperation<TInput, TOutput>> _closed = [];
    private long _stamp;

    /// <summary>Records an invocation. Call this before sending the request.</summary>
    /// <returns>The sequence number, which identifies the call.</returns>
    public long Call(int client, TInput input)
    {
        lock (_gate)
        {
            _open[++_stamp] = (client, input);
            return _stamp;
        }
    }

    /// <summary>Records a response after it is received. Until then, the call's outcome is unknown.</summary>
    /// <param name="call">The sequence number of the call.</param>
    /// <param name="output">The response.</param>
    /// <exception cref="ArgumentException">The call does not exist or has already completed.</exception>
    public void Return(long call, TOutput output)
    {
        lock (_gate)
        {
            var (client, input) = Take(call);
            _closed.Add(new(client, call, ++_stamp, input, output));
        }
    }

    /// <summary>Removes a rejected operation from the history, because it had no effect.</summary>
    /// <param name="call">The sequence number of the call.</param>
    /// <exception cref="ArgumentException">The call does not exist or has already completed.</exception>
    public void Rejected(long call)
    {
        lock (_gate)
        {
            Take(call);
        }
    }

    /// <summary>Gets the current history, ordered by call. Calls without a response have an unknown outcome.</summary>
    /// <returns>A copy of the history.</returns>
    public IReadOnlyList<HistoryOperation<TInput, TOutput>> Snapshot()
    {
        lock (_gate)
        {
            var open = _open.Select(o => new HistoryOperation<TInput, TOutput>(
                o.Value.Client,
                o.Key,
                long.MaxValue,
                o.Value.Input,
                default
            ));
            return [.. _closed.Concat(open).OrderBy(o => o.Call)];
        }
    }

    private (int Client, TInput Input) Take(long call) =>
        _open.Remove(call, out var found)
            ? found
            : throw new ArgumentException($"Call {call} does not exist or has already completed.", nameof(call));
}

/// <summary>An operation in a history. Rejected operations are omitted because they had no effect.</summary>
/// <typeparam name="TInput">The request type.</typeparam>
/// <typeparam name="TOutput">The response type.</typeparam>
/// <param name="Client">The client that called the operation.</param>
/// <param name="Call">The sequence number of the call.</param>
/// <param name="Return">
/// The response's sequence number (greater than <paramref name="Call"/>), or <see cref="long.MaxValue"/> if the outcome is unknown.
/// </param>
/// <param name="Input">The request.</param>
/// <param name="Output">The response, which is undefined if the outcome is unknown.</param>
internal sealed record HistoryOperation<TInput, TOutput>(int Client, long Call, long Return, TInput Input, TOutput? Output)
{
    /// <summary>Gets whether the outcome is unknown. Such an operation can take effect at any time after its call, or never.</summary>
    public bool IsOutcomeUnknown => Return == long.MaxValue;
}
