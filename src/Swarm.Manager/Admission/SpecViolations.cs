// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>Collects all of a spec's rule violations, so that a tolerated violation can't mask another. Not thread-safe.</summary>
internal sealed class SpecViolations
{
    private readonly List<SwarmException> _rejections = [];

    public bool IsEmpty => _rejections.Count == 0;

    /// <summary>Adds a violation.</summary>
    public void Add(SpecRule rule, params ReadOnlySpan<object?> arguments) => _rejections.Add(rule.Rejection(arguments));

    /// <summary>Adds a violation if a condition is false.</summary>
    public void Require(SpecRule rule, bool condition, params ReadOnlySpan<object?> arguments)
    {
        if (!condition)
        {
            Add(rule, arguments);
        }
    }

    /// <summary>Runs a check and records any violation that it throws.</summary>
    public void Collect(Action check)
    {
        try
        {
            check();
        }
        catch (SwarmException rejection)
        {
            _rejections.Add(rejection);
        }
    }

    /// <summary>Removes the violations that another spec also has.</summary>
    public void RemoveAll(SpecViolations other) =>
        _rejections.RemoveAll(own =>
            other._rejections.Exists(old => old.Reason == own.Reason && old.Arguments.SequenceEqual(own.Arguments))
        );

    /// <summary>Throws the first violation, if there is one.</summary>
    public void ThrowIfAny()
    {
        if (!IsEmpty)
        {
            throw _rejections[0];
        }
    }
}
