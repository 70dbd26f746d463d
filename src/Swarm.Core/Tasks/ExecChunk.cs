// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Core;

/// <summary>A chunk of output from a program that runs in a task.</summary>
/// <param name="Stream">The output stream. With a terminal, this is always standard output.</param>
/// <param name="Data">The data, which the receiver owns.</param>
public readonly record struct ExecChunk(LogStream Stream, ReadOnlyMemory<byte> Data)
{
    /// <summary>
    /// Gets the position of the data in its stream, or null if it follows the previous chunk. An executor that sets it needn't replay
    /// output from the first byte. It must keep only the last 128 KiB that the agent has read.
    /// </summary>
    public long? Offset { get; init; }
}
