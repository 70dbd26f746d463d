// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>
/// Checks whether a concurrent history is linearizable: Wing and Gong, "Testing and Verifying Concurrent Objects" (1993), with the cache of
/// visited configurations and the partition by key of Lowe, "Testing for Linearizability" (2017). Thread-safe. It keeps no state between
/// calls.
/// </summary>
internal static class LinearizabilityChecker
{
    /// <summary>Checks a history.</summary>
    /// <typeparam name="TState">The type of the model's state.</typeparam>
    /// <typeparam name="TInput">The type of a request.</typeparam>
    /// <typeparam name="TOutput">The type of a response.</typeparam>
    /// <param name="model">The model of the object.</param>
    /// <param name="history">The operations in any order. All sequence numbers must be different.</param>
    /// <param name="options">The limits. Null: the defaults.</param>
    /// <returns>
    /// The verdict with an explanation. If one key has an error and the search for another key gave up, the verdict is the error.
    /// </returns>
    /// <exception cref="ArgumentException">An option is out of range, or an operation returns before its call.</exception>
    public static LinearizabilityResult Check<TState, TInput, TOutput>(
        ISequentialModel<TState, TInput, TOutput> model,
        IEnumerable<HistoryOperation<TInput, TOutput>> history,
        LinearizabilityOptions? options = null
    )
        where TState : notnull
    {
        ArgumentNullException.ThrowIfNull(model);
        ArgumentNullException.ThrowIfNull(history);
        options ??= new LinearizabilityOptions();
        options.Validate();
        var parts = new SortedDictionary<string, List<HistoryOperation<TInput, TOutput>>>(StringComparer.Ordinal);
        foreach (var operation in history)
        {
            if (operation.Return <= operation.Call)
            {
                throw new ArgumentException($"An operation returns before its call: {operation}.", nameof(history));
            }

            var key = model.KeyOf(operation.Input);
            if (!parts.TryGetValue(key, out var part))
            {
                part = [];
                parts[key] = part;
            }

            part.Add(operation);
        }

        var started = options.Time?.GetTimestamp() ?? 0;
        long explored = 0;
        LinearizabilityResult? gaveUp = null;
        foreach (var (key, part) in parts)
        {
            var search = new LinearizabilitySearch<TState, TInput, TOutput>(model, part, options, started, explored);
            var verdict = search.Run();
            explored = search.Explored;
            if (verdict == LinearizabilityVerdict.NotLinearizable)
            {
                return new LinearizabilityResult(verdict, explored, search.Describe(key, "not linearizable"));
            }

            if (verdict == LinearizabilityVerdict.GaveUp)
            {
                gaveUp ??= new LinearizabilityResult(verdict, explored, search.Describe(key, "the search gave up without a result"));
            }
        }

        if (gaveUp is not null)
        {
            return gaveUp with { StatesExplored = explored };
        }

        return new LinearizabilityResult(LinearizabilityVerdict.Linearizable, explored, "");
    }
}

/// <summary>Limits for a check.</summary>
internal sealed class LinearizabilityOptions
{
    /// <summary>
    /// Gets or sets the maximum number of stored states for all keys together: 2,000,000 by default, at least 1. Then the checker gives up.
    /// </summary>
    public long MaxStates { get; set; } = 2_000_000;

    /// <summary>
    /// Gets or sets the maximum time, as measured by <see cref="Time"/>: 30 s by default, more than zero. Then the checker gives up.
    /// </summary>
    public TimeSpan Budget { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Gets or sets the clock for <see cref="Budget"/>. Null by default: then only <see cref="MaxStates"/> limits the check.
    /// </summary>
    public TimeProvider? Time { get; set; }

    /// <summary>Checks the options.</summary>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    internal void Validate()
    {
        if (MaxStates < 1 || Budget <= TimeSpan.Zero)
        {
            throw new ArgumentException("MaxStates and Budget of a linearizability check must be more than zero.");
        }
    }
}

/// <summary>The result of the <see cref="LinearizabilityChecker"/>.</summary>
/// <param name="StatesExplored">The number of visited states, for all keys together.</param>
/// <param name="Report">Empty if the history is linearizable. Otherwise the key, the longest possible order, and the operations that do not
/// fit into it.</param>
internal sealed record LinearizabilityResult(LinearizabilityVerdict Verdict, long StatesExplored, string Report);

/// <summary>The verdict of the checker. Only <see cref="Linearizable"/> is a success.</summary>
internal enum LinearizabilityVerdict
{
    /// <summary>There was no result within the limits. This is not a success.</summary>
    GaveUp,

    /// <summary>There is an order that explains all responses.</summary>
    Linearizable,

    /// <summary>No order explains all responses.</summary>
    NotLinearizable,
}
