// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>
/// Checks whether a concurrent history is linearizable, using the algorithm from Wing and Gong, "Testing and Verifying Concurrent Objects"
/// (1993), with memoization and per-key partitioning from Lowe, "Testing for Linearizability" (2017). This type is stateless and
/// thread-safe.
/// </summary>
internal static class LinearizabilityChecker
{
    /// <summary>Checks a history.</summary>
    /// <typeparam name="TState">The type of the model's state.</typeparam>
    /// <typeparam name="TInput">The request type.</typeparam>
    /// <typeparam name="TOutput">The response type.</typeparam>
    /// <param name="model">The sequential model to check against.</param>
    /// <param name="history">The operations, in any order. Sequence numbers must be unique.</param>
    /// <param name="options">The search limits, or null to use the defaults.</param>
    /// <returns>The verdict and an explanation. A violation on one key takes precedence over an inconclusive search on another.</returns>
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
    /// Gets or sets how many states to explore across all keys before giving up. Must be at least 1. The default is 2,000,000.
    /// </summary>
    public long MaxStates { get; set; } = 2_000_000;

    /// <summary>
    /// Gets or sets how long to search before giving up, as measured by <see cref="Time"/>. Must be positive. The default is 30 seconds.
    /// </summary>
    public TimeSpan Budget { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>Gets or sets the clock for <see cref="Budget"/>. If null (the default), only <see cref="MaxStates"/> applies.</summary>
    public TimeProvider? Time { get; set; }

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    internal void Validate()
    {
        if (MaxStates < 1 || Budget <= TimeSpan.Zero)
        {
            throw new ArgumentException("MaxStates and Budget must be greater than zero.");
        }
    }
}

/// <summary>The result of the <see cref="LinearizabilityChecker"/>.</summary>
/// <param name="StatesExplored">The number of states visited across all keys.</param>
/// <param name="Report">
/// The failing key, the longest valid order found and the operations that didn't fit, or an empty string if the history is linearizable.
/// </param>
internal sealed record LinearizabilityResult(LinearizabilityVerdict Verdict, long StatesExplored, string Report);

/// <summary>The checker's verdict. Only <see cref="Linearizable"/> counts as a pass.</summary>
internal enum LinearizabilityVerdict
{
    /// <summary>The search hit a limit and was inconclusive.</summary>
    GaveUp,

    /// <summary>There is an order that explains all responses.</summary>
    Linearizable,

    /// <summary>No order explains all responses.</summary>
    NotLinearizable,
}
