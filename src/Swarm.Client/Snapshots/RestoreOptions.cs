// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Options for restoring a workspace.</summary>
public sealed class RestoreOptions
{
    /// <summary>Gets or sets whether to accept a snapshot that has another image than the workspace, and go back to that. Default: false.</summary>
    public bool AllowImageChange { get; set; }

    /// <summary>Gets or sets whether to discard the current files, instead of keeping them in a snapshot. Default: false.</summary>
    /// <remarks>Use this if they don't fit in the node's state directory. If the restore then fails, a volume can be left incomplete.</remarks>
    public bool SkipUndo { get; set; }
}
