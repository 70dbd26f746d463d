// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Buffers and validates a backup. The objects are available only after <see cref="Complete"/> succeeds.</summary>
/// <param name="maxBytes">The maximum size of all objects in bytes.</param>
internal sealed class RestoreSet(long maxBytes) : IDisposable
{
    private readonly BackupValidator _check = new();

    // Kept serialized, because small objects take three times as much memory once parsed.
    private readonly Queue<ByteString> _chunks = new();
    private long _bytes;

    /// <summary>The objects to create, in dependency order.</summary>
    public IEnumerable<IStoreObject> Objects { get; private set; } = [];

    /// <summary>The backup's objects as a store view.</summary>
    public StoreView? State { get; private set; }

    /// <summary>The volumes and workspaces whose files the caller has.</summary>
    public List<BackupItem> Items { get; } = [];

    /// <summary>Whether this is a backup with data.</summary>
    public bool HasData => _check.Head?.HasData == true;

    /// <summary>The cluster settings, or null if the backup has none.</summary>
    public ClusterSpec? Settings { get; private set; }

    /// <summary>The ID of the cluster that created the backup.</summary>
    public string ClusterId { get; private set; } = "";

    /// <summary>Identifies the backup. Derived from the digest of its content.</summary>
    public string BackupId { get; private set; } = "";

    /// <summary>Adds the next part of the backup.</summary>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.InvalidArgument"/>: the part is invalid.
    /// <see cref="SwarmErrorCode.ResourceExhausted"/>: the backup is too large.</exception>
    public void Add(BackupPart part)
    {
        if (_check.Check(part, out StoreSnapshot? chunk) is { } problem)
        {
            throw Incomplete(problem);
        }

        _bytes += (part.Objects?.Length ?? 0) + (part.Item?.CalculateSize() ?? 0);
        if (_bytes > maxBytes)
        {
            throw new SwarmException(
                SwarmErrorCode.ResourceExhausted,
                $"the backup exceeds the limit of {maxBytes.ToString(CultureInfo.InvariantCulture)} bytes. Nothing was restored. "
                    + "Give the managers more memory: 'swarmctl restore --check' shows how much is needed"
            );
        }

        if (part.Item is { } item)
        {
            Items.Add(item);
        }

        if (chunk is not null)
        {
            _chunks.Enqueue(part.Objects!);
            Settings ??= chunk.Clusters.FirstOrDefault()?.Spec;
        }
    }

    /// <summary>Validates the backup after the last part has been added.</summary>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.InvalidArgument"/>: parts are missing or the objects are inconsistent.
    /// <see cref="SwarmErrorCode.FailedPrecondition"/>: the backup requires a feature that this manager lacks.
    /// </exception>
    public void Complete(ReservedKinds kinds)
    {
        if (_check.End is null)
        {
            throw Incomplete("the last part is missing");
        }

        try
        {
            State = StoreView.FromObjects(_check.Head!.Index, TakeObjects());
            Objects = BackupContent.GetInRestoreOrder(State, kinds);
        }
        catch (SwarmException e) when (e.Code != SwarmErrorCode.Internal)
        {
            throw Incomplete(e.Message);
        }

        // Only the feature knows how to restore its data safely, for example without reusing fencing tokens.
        if (kinds.DescribeMissing(State) is { Length: > 0 } missing)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the backup requires {missing}, which the leader does not have. Add it to every manager and try again. "
                    + "Nothing was restored"
            );
        }

        ClusterId = _check.Head.ClusterId;
        BackupId = Convert.ToHexStringLower(_check.Digest().AsSpan(0, 16));
    }

    public void Dispose() => _check.Dispose();

    private static SwarmException Incomplete(string problem) =>
        new(SwarmErrorCode.InvalidArgument, $"the backup is incomplete or corrupt: {problem}. Nothing was restored");

    private IEnumerable<IStoreObject> TakeObjects()
    {
        while (_chunks.TryDequeue(out ByteString? chunk))
        {
            foreach (IStoreObject o in BackupContent.GetRestorable(StoreSnapshot.Parser.ParseFrom(chunk)))
            {
                yield return o;
            }
        }
    }
}
