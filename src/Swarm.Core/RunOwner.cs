// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>Names the stored work, such as a job, that the current code runs for. Thread-safe.</summary>
/// <remarks>The managers remember the ID of a run for as long as its owner exists, so that a late retry can't start the run again.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class RunOwner
{
    private static readonly AsyncLocal<string?> Current = new();

    /// <summary>Gets or sets the ID of the resource that stores the work, for this async context. Default: null.</summary>
    public static string? ResourceId
    {
        get => Current.Value;
        set => Current.Value = value;
    }
}
