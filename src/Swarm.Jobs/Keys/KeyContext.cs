// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api.Ext;

namespace Swarm.Jobs;

/// <summary>
/// The key that this host owns. A class that was added with <c>AddKeyedWork</c> can request it in its constructor. Thread-safe.
/// </summary>
/// <remarks>A unit test can create this object. It then keeps its checkpoint in memory.</remarks>
/// <param name="checkpoint">The last checkpoint.</param>
public sealed class KeyContext(string key, long fencingToken = 1, string checkpoint = "")
{
    private readonly Lock _gate = new();
    private ulong _lastNumber;
    private ulong _savedNumber;

    /// <summary>Gets the key.</summary>
    public string Key { get; } = key;

    /// <summary>Gets the fencing token. Each new owner of the key has a higher token, also after the key was removed and added again.</summary>
    public long FencingToken { get; } = fencingToken;

    /// <summary>Gets the last checkpoint of this or an earlier owner. Empty if there is none.</summary>
    public string Checkpoint { get; private set; } = checkpoint;

    /// <summary>
    /// Gets whether this host still owns the key. It reads the clock, so it is also right just after a pause of the process, before the token is
    /// cancelled. If it is true, no other host gets the work for a third of the lease (default: 2 s), unless an operator ends it.
    /// </summary>
    /// <remarks>Always true for an object that a unit test has created.</remarks>
    public bool IsHeld => Holder?.Run.IsHeld ?? true;

    internal (ClaimRun Run, ClaimRunner Runner)? Holder { get; init; }

    /// <summary>Stores a checkpoint for the next owner. This also works after the stop request, as long as this host owns the key.</summary>
    /// <param name="checkpoint">A text of at most 4,096 bytes, such as the position in a stream.</param>
    /// <param name="cancellationToken">Ends the wait. The change can still be stored.</param>
    /// <returns>Completes when a quorum has stored the change.</returns>
    /// <exception cref="ArgumentException">The text is too long.</exception>
    /// <exception cref="Core.SwarmException">FailedPrecondition: this host no longer owns the key. Unavailable: no leader has responded for 10 s.</exception>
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
