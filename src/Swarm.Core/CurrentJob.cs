// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>Tells the client which job it's called from, so that the managers remember that job's run IDs while it can be retried.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class CurrentJob
{
    private static readonly AsyncLocal<string?> Current = new();

    /// <summary>Gets or sets the ID of the resource that stores the job in this async context, or null outside a job handler.</summary>
    public static string? ResourceId
    {
        get => Current.Value;
        set => Current.Value = value;
    }
}
