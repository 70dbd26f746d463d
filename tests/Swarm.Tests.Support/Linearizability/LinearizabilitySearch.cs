// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

using System.Globalization;
using System.Text;

/// <summary>
/// Searches for a valid linearization of one key's operations. Calls and returns are kept in a time-ordered linked list, and each operation
/// is unlinked as it is linearized.
/// </summary>
internal sealed class LinearizabilitySearch<TState, TInput, TOutput>
    where TState : notnull
{
    private readonly ISequentialModel<TState, TInput, TOutput> _model;
    private readonly HistoryOperation<TInput, TOutput>[] _operations;
    private readonly LinearizabilityOptions _options;
    private readonly long _started;
    private readonly int[] _next; // node 2i+1 = call of i, 2i+2 = return of i, 0 = start and end
    private readonly int[] _previous;
    private readonly ulong[] _placed;
    private readonly Stack<(int Operation, TState Before)> _order = new();
    private readonly Dictionary<(ulong Hash, TState State), List<(int Skip, ulong[] Words)>> _seen = [];
    private int[] _longest = [];
    private ulong _hash;

    internal LinearizabilitySearch(
        ISequentialModel<TState, TInput, TOutput> model,
        List<HistoryOperation<TInput, TOutput>> operations,
        LinearizabilityOptions options,
        long started,
        long explored
    )
    {
        _model = model;
        _options = options;
        _started = started;
        Explored = explored;
        _operations = [.. operations.OrderBy(o => o.Call)];
        _placed = new ulong[(_operations.Length + 63) / 64];
        _next = new int[(2 * _operations.Length) + 1];
        _previous = new int[_next.Length];
        var events = new List<(long Stamp, int Node)>(_next.Length);
        for (var i = 0; i < _operations.Length; i++)
        {
            events.Add((_operations[i].Call, (2 * i) + 1));
            if (!_operations[i].IsOutcomeUnknown)
            {
                events.Add((_operations[i].Return, (2 * i) + 2));
            }
        }

        // Break ties by putting calls (odd nodes) first, so that the operations count as concurrent and their order can't affect the
        // verdict.
        var last = 0;
        foreach (var (_, node) in events.OrderBy(e => e.Stamp).ThenBy(e => e.Node % 2 == 0).ThenBy(e => e.Node))
        {
            _next[last] = node;
            _previous[node] = last;
            last = node;
        }

        _next[last] = 0;
        _previous[0] = last;
    }

    internal long Explored { get; private set; }

    internal LinearizabilityVerdict Run()
    {
        var state = _model.Initial;
        var known = _operations.Count(o => !o.IsOutcomeUnknown);
        var node = _next[0];
        long steps = 0;
        while (known > 0)
        {
            if ((++steps & 1023) == 0 && _options.Time is { } time && time.GetElapsedTime(_started) > _options.Budget)
            {
                return LinearizabilityVerdict.GaveUp;
            }

            if (node != 0 && node % 2 == 1)
            {
                var index = (node - 1) / 2;
                var operation = _operations[index];
                if (
                    _model.Step(state, operation, out var next)
                    && !(operation.IsOutcomeUnknown && EqualityComparer<TState>.Default.Equals(state, next))
                )
                {
                    Flip(index);
                    if (Remember(next))
                    {
                        if (++Explored > _options.MaxStates)
                        {
                            return LinearizabilityVerdict.GaveUp;
                        }

                        _order.Push((index, state));
                        state = next;
                        known = known - (operation.IsOutcomeUnknown ? 0 : 1);
                        Lift(index);
                        node = _next[0];
                        continue;
                    }

                    Flip(index);
                }

                node = _next[node];
                continue;
            }

            // This operation returned without being linearized, and no later operation may precede it, so backtrack.
            if (_order.Count > _longest.Length)
            {
                _longest = [.. _order.Reverse().Select(o => o.Operation)];
            }

            if (!_order.TryPop(out var undone))
            {
                return LinearizabilityVerdict.NotLinearizable;
            }

            Flip(undone.Operation);
            Unlift(undone.Operation);
            state = undone.Before;
            known = known + (_operations[undone.Operation].IsOutcomeUnknown ? 0 : 1);
            node = _next[(2 * undone.Operation) + 1];
        }

        return LinearizabilityVerdict.Linearizable;
    }

    internal string Describe(string key, string verdict)
    {
        var longest = _longest.Length >= _order.Count ? _longest : [.. _order.Reverse().Select(o => o.Operation)];
        var text = new StringBuilder();
        text.Append(
            CultureInfo.InvariantCulture,
            $"key \"{key}\": {verdict}; longest order found: {longest.Length} of {_operations.Length}\n"
        );
        foreach (var index in longest.Skip(Math.Max(0, longest.Length - 20)))
        {
            Line("placed  ", _operations[index]);
        }

        var placed = longest.ToHashSet();
        foreach (var index in Enumerable.Range(0, _operations.Length).Where(i => !placed.Contains(i)).Take(40))
        {
            Line("unplaced", _operations[index]);
        }

        return text.ToString();

        void Line(string what, HistoryOperation<TInput, TOutput> o) =>
            text.Append(
                CultureInfo.InvariantCulture,
                $"  {what} client {o.Client} [{o.Call}..{(o.IsOutcomeUnknown ? "?" : o.Return)}] {o.Input} -> "
                    + $"{(o.IsOutcomeUnknown ? "unknown" : o.Output)}\n"
            );
    }

    private void Flip(int index)
    {
        _placed[index >> 6] ^= 1UL << (index & 63);
        var z = ((ulong)index + 1) * 0x9E3779B97F4A7C15;
        z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9;
        _hash ^= z ^ (z >> 27);
    }

    // Trim the bitset's leading all-one and trailing all-zero words. What remains is roughly proportional to the number of concurrent
    // operations.
    private bool Remember(TState state)
    {
        int first = 0,
            end = _placed.Length;
        while (first < end && _placed[first] == ulong.MaxValue)
        {
            first++;
        }

        while (end > first && _placed[end - 1] == 0)
        {
            end--;
        }

        var words = _placed.AsSpan(first, end - first);
        if (!_seen.TryGetValue((_hash, state), out var sets))
        {
            sets = new(1);
            _seen[(_hash, state)] = sets;
        }

        foreach (var (skip, other) in sets)
        {
            if (skip == first && words.SequenceEqual(other))
            {
                return false;
            }
        }

        sets.Add((first, words.ToArray()));
        return true;
    }

    private void Lift(int index)
    {
        Out((2 * index) + 1);
        if (!_operations[index].IsOutcomeUnknown)
        {
            Out((2 * index) + 2);
        }
    }

    private void Unlift(int index)
    {
        if (!_operations[index].IsOutcomeUnknown)
        {
            In((2 * index) + 2);
        }

        In((2 * index) + 1);
    }

    private void Out(int node)
    {
        _next[_previous[node]] = _next[node];
        _previous[_next[node]] = _previous[node];
    }

    private void In(int node)
    {
        _next[_previous[node]] = node;
        _previous[_next[node]] = node;
    }
}
