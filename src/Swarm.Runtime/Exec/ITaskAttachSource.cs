// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Runtime;

/// <summary>
/// A controller that gives byte-exact access to the standard streams of its task's main program. Required to support one-off runs.
/// </summary>
public interface ITaskAttachSource
{
    /// <summary>Gets how long the main program ran, once it has exited. If null, the agent uses its own, less precise measurement.</summary>
    TimeSpan? RunTime => null;

    /// <summary>Gets the main program's CPU time and peak memory, once it has exited. Null if the executor doesn't measure them.</summary>
    TaskResourceUsage? Usage => null;

    /// <summary>Gets control over the main program's input while it runs, or null if the executor lacks that.</summary>
    IProgramControl? Control => null;

    /// <summary>
    /// Attaches to the main program. The agent calls this between prepare and start. After a restart, it calls this on the new controller,
    /// which replays the output from its first byte, even if the program has exited in the meantime.
    /// </summary>
    /// <param name="input">The whole standard input, followed by end-of-file. After a restart, it is the same input again.</param>
    /// <param name="maxOutputBytes">
    /// How many bytes of each stream the agent keeps. Output beyond this limit plus one byte can be discarded.
    /// </param>
    /// <param name="cancellationToken">Detaches, during this call or later. The program keeps running.</param>
    /// <returns>
    /// The output, in chunks of up to 32 KiB. It completes after the program exits, and throws if some of the output is unavailable.
    /// </returns>
    Task<IAsyncEnumerable<ExecChunk>> AttachAsync(
        ReadOnlyMemory<byte> input,
        long maxOutputBytes,
        CancellationToken cancellationToken = default
    );
}
