// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api.Ext;

namespace Swarm.Jobs;

/// <summary>Represents a key owned by this host. Inject it into a class registered with <c>AddKeyedWork</c>. Thread-safe.</summary>
/// <remarks>Unit tests can create an instance directly, in which case checkpoints are kept in memory.</remarks>
/// <param name="checkpoint">The last checkpoint.</param>
public sealed class KeyContext(string key, long fencingToken = 1, string checkpoint = "")
{
    private readonly Lock _gate = new();
    private ulong _lastNumber;
    private ulong _savedNumber;

    /// <summary>Gets the key.</summary>
    public string Key { get; } = key;

    /// <summary>Gets the fencing token, which increases with each new owner, even if the key is removed and added again.</summary>
    public long FencingToken { get; } = fencingToken;

    /// <summary>Gets the latest checkpoint saved by this or a previous owner, or an empty string if there is none.</summary>
    public string Checkpoint { get; private set; } = checkpoint;

    /// <summary>
    /// Gets whether this host still owns the key. This checks the clock, so it is accurate right after a process pause, even before the
    /// token is canceled. If true, no other host can take over for a third of the lease duration (2 s by default), unless an operator
    /// intervenes.
    /// </summary>
    /// <remarks>Always true for an instance created by a unit test.</remarks>
    public bool IsHeld => Holder?.Run.IsHeld ?? true;

    internal (ClaimRun Run, ClaimRunner Runner)? Holder { get; init; }

    /// <summary>Saves a checkpoint for the next owner. Works even after a stop request, as long as this host owns the key.</summary>
    /// <param name="checkpoint">A string of at most 4,096 bytes, such as a stream position.</param>
    /// <param name="cancellationToken">Cancels the call. The checkpoint may still be committed.</param>
    /// <returns>A task that completes when the checkpoint is committed.</returns>
    /// <exception cref="ArgumentException">The checkpoint is too long, or has a lone surrogate.</exception>
    /// <exception cref="Core.SwarmException">
    /// FailedPrecondition: this host no longer owns the key. Unavailable: no leader responded within 10 s.
    /// </exception>
    public async Task SaveCheckpointAsync(string checkpoint, CancellationToken cancellationToken = default)
    {
        ByteString data = ClaimArguments.ToData(checkpoint);
        ulong number = Interlocked.Increment(ref _lastNumber);
        if (Holder is { } holder)
        {
            ClaimCommand command = holder.Run.CreateReport().WithCheckpoint(new() { Data = data, Number = number });
            await holder.Runner.CallAsync(command, cancellationToken);
        }

        lock (_gate)
        {
            if (number > _savedNumber)
            {
                _savedNumber = number;
                Checkpoint = checkpoint;
            }
        }
    }
}
