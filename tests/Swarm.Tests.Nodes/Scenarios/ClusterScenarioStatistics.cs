// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;

namespace Swarm.Tests;

/// <summary>
/// Immutable statistics across <see cref="ClusterScenario"/> runs. Use them to confirm that faults were actually exercised, since a
/// fault-free scenario passes trivially.
/// </summary>
internal sealed class ClusterScenarioStatistics
{
    private readonly SortedDictionary<string, long[]> _sorted = new(StringComparer.Ordinal);

    /// <summary>Aggregates scenario results.</summary>
    /// <param name="results">One result per seed. Must not be empty.</param>
    /// <exception cref="ArgumentException">There are no results.</exception>
    public ClusterScenarioStatistics(IEnumerable<ClusterScenarioResult> results)
    {
        ClusterScenarioResult[] all = [.. results];
        if (all.Length == 0)
        {
            throw new ArgumentException("There are no results. Pass at least one.", nameof(results));
        }

        Runs = all.Length;
        Add("messages sent", all.Select(r => r.MessagesSent));
        Add("messages lost", all.Select(r => r.MessagesLost));
        Add("tasks started", all.Select(r => (long)r.TasksStarted));
        Add("writes", all.Select(r => r.Changes));
        Add("seconds to converge", all.Select(r => (long)r.ConvergedAfter.TotalSeconds));
        foreach (string fault in all.SelectMany(r => r.Faults.Keys).Distinct(StringComparer.Ordinal))
        {
            Add(fault, all.Select(r => r.Faults.GetValueOrDefault(fault)));
        }
    }

    /// <summary>Gets the number of runs.</summary>
    public int Runs { get; }

    /// <summary>Gets the counter names.</summary>
    public IReadOnlyCollection<string> Names => _sorted.Keys;

    /// <summary>Gets a counter's median across all runs.</summary>
    /// <param name="name">The counter name, such as a fault kind.</param>
    /// <returns>The median, or 0 if no run recorded the counter.</returns>
    public long Median(string name) => _sorted.TryGetValue(name, out long[]? counts) ? counts[(counts.Length - 1) / 2] : 0;

    /// <summary>
    /// Formats a table of each counter's minimum, median, maximum and total, and the number of runs in which it was zero.
    /// </summary>
    /// <returns>The table, with one row per counter.</returns>
    public override string ToString()
    {
        var text = new StringBuilder();
        text.AppendLine(
            CultureInfo.InvariantCulture,
            $"{"over " + Runs + " runs", -28} {"min", 9} {"median", 9} {"max", 9} {"total", 12}  runs with none"
        );
        foreach ((string name, long[] counts) in _sorted)
        {
            text.AppendLine(
                CultureInfo.InvariantCulture,
                $"{name, -28} {counts[0], 9} {Median(name), 9} {counts[^1], 9} {counts.Sum(), 12}  {counts.Count(c => c == 0)}"
            );
        }

        return text.ToString();
    }

    private void Add(string name, IEnumerable<long> counts) => _sorted[name] = [.. counts.Order()];
}
