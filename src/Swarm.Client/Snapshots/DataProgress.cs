// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>How far a snapshot, a move or a restore has come.</summary>
/// <param name="Step">What it is doing.</param>
/// <param name="DoneBytes">The bytes that this step has processed.</param>
/// <param name="TotalBytes">The bytes that this step will process, or null if unknown.</param>
public readonly record struct DataProgress(DataStep Step, long DoneBytes, long? TotalBytes);

/// <summary>The steps of a snapshot, a move or a restore, in order. Each has only those that it needs.</summary>
public enum DataStep
{
    /// <summary>The tasks that use the files are stopping.</summary>
    Stopping,

    /// <summary>The files are being read.</summary>
    Reading,

    /// <summary>They are being copied to another node.</summary>
    Copying,

    /// <summary>The files are being written.</summary>
    Writing,

    /// <summary>The tasks can start again, and what is left is being deleted.</summary>
    Cleaning,
}
