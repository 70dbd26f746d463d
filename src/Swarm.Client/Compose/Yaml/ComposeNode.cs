// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>A value of a Compose file: a text, a list or a mapping. Immutable.</summary>
/// <param name="at">The place of the value.</param>
/// <param name="size">The number of values in this value, including itself.</param>
/// <param name="merge">What happens to the value of an earlier file.</param>
internal abstract class ComposeNode(ComposePosition at, int size, MergeMode merge)
{
    /// <summary>Gets the place of the value.</summary>
    public ComposePosition At { get; } = at;

    /// <summary>Gets the number of values in this value, including itself.</summary>
    public int Size { get; } = size;

    /// <summary>Gets what happens to the value of an earlier file.</summary>
    public MergeMode Merge { get; } = merge;

    /// <summary>Gets the number of levels below this value. 0 for a text.</summary>
    public virtual int Depth => 0;

    /// <summary>Gets whether the key has no value.</summary>
    public virtual bool IsNull => false;

    /// <summary>Gets the kind of the value for error messages, with its article.</summary>
    public abstract string Kind { get; }

    /// <summary>Creates a copy that is merged in another way.</summary>
    /// <param name="mode">What happens to the value of an earlier file.</param>
    /// <returns>The copy.</returns>
    public abstract ComposeNode With(MergeMode mode);

    /// <summary>Creates the error for a value that is not valid.</summary>
    /// <param name="problem">What is wrong, and what to do.</param>
    /// <returns>The error. The caller must throw it.</returns>
    public SwarmException Reject(string problem) => ComposeRules.Value.Rejection(At, problem);

    /// <summary>Creates the error for a value of another kind.</summary>
    /// <param name="expected">The expected kind, with its article.</param>
    /// <returns>The error. The caller must throw it.</returns>
    public SwarmException Expected(string expected) => ComposeRules.Kind.Rejection(At, expected, Kind);
}
