// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Who waits for a copy. Each kind has its own queue, so that it never waits behind a less urgent one.</summary>
internal enum CopyLane
{
    Background,
    Waiting,
    Stopped,
}

/// <summary>Takes snapshots, copies them between nodes and restores them. Runs only in the switchboard's mailbox.</summary>
internal sealed class SnapshotTransfers(SnapshotContext context)
{
    /// <summary>The most layers in a snapshot. The next one starts over with all files.</summary>
    public const int MaxLayers = 16;

    private const int MaxCandidates = 3;

    // Below this, changes aren't worth replacing with all files.
    private const long SmallChanges = 64 << 20;

    // Copies may pass through the leader, which must keep leading meanwhile.
    private readonly KeyedLimit _relays = new(4);
    private readonly KeyedLimit _replications = new(1);
    private readonly LayerCopier _copier = new(context);

    public static bool IsDamaged(SwarmException error) => error.Reason == NodeData.DamagedReason;

    /// <summary>Gets whether an error is the work's own, and not the end of this leader's term.</summary>
    public static bool IsFailure(SwarmException error) => error.Code is not (SwarmErrorCode.NotLeader or SwarmErrorCode.OutcomeUnknown);

    public static void SetSizes(SnapshotRecord snapshot, long added)
    {
        snapshot.Info.Size = SnapshotRecords.GetLayers(snapshot).Sum(static layer => layer.Size);
        snapshot.Info.AddedSize = added;
    }

    public static SwarmException NoSource(SnapshotRecord snapshot, IStoreReader state)
    {
        string[] names = [.. snapshot.Info.NodeIds.Where(id => state.Get<Node>(id) is not null).Select(id => DataNodes.GetName(state, id))];
        string subject = snapshot switch
        {
            { IsImage: true } => $"image {snapshot.Info.Image}",
            { IsPart: true } => "the snapshot",
            _ => $"snapshot {snapshot.Info.Id}",
        };
        return names.Length > 0
            ? new SwarmException(SwarmErrorCode.Unavailable, $"every node that has {subject} is down: {string.Join(", ", names)}")
            : new SwarmException(SwarmErrorCode.FailedPrecondition, $"every copy of {subject} is damaged or lost");
    }

    /// <summary>Stores the files of some sets on their node, and returns records for the caller to complete and add.</summary>
    /// <param name="sets">
    /// The files and their limits, each with the ID of the snapshot that they derive from, if any. Those after the first are the volumes
    /// of a running workspace. If its node can't freeze it for them, the result has only the first.
    /// </param>
    public async Task<SnapshotRecord[]> CaptureAsync(
        string nodeId,
        (CaptureFiles Request, string? SinceId)[] sets,
        SnapshotContext.Pins pins,
        Action<long>? report,
        CancellationToken cancellationToken
    )
    {
        SnapshotRecord?[] bases = Array.ConvertAll(sets, set => SnapshotRecords.Find(context.State, set.SinceId));
        Array.ForEach(bases, pins.Add);
        Layer[][] earlier = Array.ConvertAll(bases, since => since is not null && CanExtend(since, nodeId) ? since.Layers.ToArray() : []);
        CaptureFiles[] requests = [];
        Timestamp began = context.Manager.Writer.Clock.GetUtcNow().ToTimestamp();
        NodeDataResult result = await context.Nodes.CallAsync(nodeId, CreateRequest, report, cancellationToken);
        return [.. result.Volumes.Prepend(result).Take(sets.Length).Select(ToRecord)];

        NodeDataRequest CreateRequest()
        {
            requests = [.. sets.Select(static set => set.Request.Clone())];
            foreach ((CaptureFiles request, Layer[] layers) in requests.Zip(earlier))
            {
                request.Layer = pins.Create();
                request.Journal = request.Files.HasTaskId ? pins.Create() : null;
                request.Since = layers.LastOrDefault();
                request.BaseIds.Add(layers.Select(static layer => layer.Id));
            }

            requests[0].Volumes.Add(requests.Skip(1));
            return new NodeDataRequest { Capture = requests[0] };
        }

        SnapshotRecord ToRecord(NodeDataResult stored, int i)
        {
            CaptureFiles request = requests[i];
            Layer? layer = stored.Layer is null && earlier[i].Length > 0 ? null : NodeDataClient.Complete(request.Layer, stored.Layer);
            var snapshot = new SnapshotRecord
            {
                Info = new SnapshotInfo
                {
                    Id = context.Manager.Ids.NewId(),
                    Volume = request.Files.Volume,
                    CreatedAt = began,
                    NodeIds = { nodeId },
                },
                Layers = { stored.IsFull && layer is not null ? [] : earlier[i], layer is null ? [] : (Layer[])[layer] },
                Journal =
                    stored.Journal is null || request.Journal is null ? null : NodeDataClient.Complete(request.Journal, stored.Journal),
                Reservation = context.State.Get<Node>(nodeId) is { } node ? ReservedNodes.Of(node) : "",
            };
            SetSizes(snapshot, layer?.Size ?? 0);
            return snapshot;
        }
    }

    /// <summary>Like <see cref="CaptureAsync"/>, for one volume that nothing writes to.</summary>
    public async Task<SnapshotRecord> CaptureVolumeAsync(
        string nodeId,
        string name,
        string identity,
        string? sinceId,
        SnapshotContext.Pins pins,
        Action<long>? report,
        CancellationToken cancellationToken
    )
    {
        var files = new FileSet { Volume = name, Identity = identity };
        NodeDataResult described = await context.Nodes.CallAsync(nodeId, () => new() { Describe = files }, null, cancellationToken);
        var request = new CaptureFiles { Files = files, MaxBytes = long.MaxValue };
        SnapshotRecord snapshot = (await CaptureAsync(nodeId, [(request, sinceId)], pins, report, cancellationToken))[0];
        snapshot.Labels.MergeFrom(described.Labels);
        return snapshot;
    }

    /// <summary>Makes a node a holder of a snapshot, unless it is one.</summary>
    /// <param name="report">Receives the bytes that the node has.</param>
    public Task CopyAsync(string id, string nodeId, CopyLane lane, Action<long>? report, CancellationToken cancellationToken) =>
        CopyAsync(id, nodeId, held: null, lane, report, cancellationToken);

    /// <summary>Gives a snapshot, its image and its volumes the copies that they need, as far as that works.</summary>
    public async Task ReplicateAllAsync(string id, CancellationToken cancellationToken)
    {
        SnapshotRecord? snapshot = SnapshotRecords.Find(context.State, id);
        foreach (
            string part in snapshot is null
                ? []
                : (string[])[id, snapshot.ImageRecordId, .. snapshot.Volumes.Select(static v => v.SnapshotId)]
        )
        {
            await ReplicateAsync(part, cancellationToken);
        }
    }

    /// <summary>Gives a snapshot the copies that it needs. Returns false, and stores why, if that fails.</summary>
    public Task<bool> ReplicateAsync(string id, CancellationToken cancellationToken)
    {
        return _replications.RunAsync(id, RunAsync, cancellationToken);

        async Task<bool> RunAsync()
        {
            HashSet<string> failed = [];
            string error = "";
            while (SnapshotRecords.Find(context.State, id) is { } snapshot && SnapshotHolders.NeedsCopy(snapshot, context.State))
            {
                Node? target = SnapshotHolders.Rank(snapshot, context.State).FirstOrDefault(node => !failed.Contains(node.Id));
                if (target is null || failed.Count == MaxCandidates)
                {
                    await context.UpdateAsync(
                        "snapshot.copy-failed",
                        tx => SnapshotRecords.Update(tx, id, stored => stored.CopyError = error),
                        cancellationToken
                    );
                    return false;
                }

                try
                {
                    SnapshotRecord? previous = SnapshotRecords.Find(context.State, snapshot.PreviousId);
                    SnapshotRecord? held = previous?.Info.NodeIds.Contains(target.Id) == true ? previous : null;
                    await CopyAsync(id, target.Id, held, CopyLane.Background, report: null, cancellationToken);
                }
                catch (SwarmException e) when (IsFailure(e))
                {
                    failed.Add(target.Id);
                    error = e.Message;
                }
            }

            return true;
        }
    }

    /// <summary>Has a node use a snapshot. If its copy turns out to be damaged, it gets another and tries again.</summary>
    /// <param name="reportCopy">Receives the progress of a copy.</param>
    public async Task<NodeDataResult> UseAsync(
        string id,
        string nodeId,
        Func<SnapshotRecord, Task<NodeDataResult>> use,
        Action<long>? reportCopy,
        CancellationToken cancellationToken
    )
    {
        using SnapshotContext.Pins pins = context.Pin();
        for (int attempts = 1; ; attempts++)
        {
            SnapshotRecord snapshot = SnapshotRecords.Require(context.State, id);
            pins.Add(snapshot);
            await CopyAsync(id, nodeId, CopyLane.Waiting, reportCopy, cancellationToken);
            try
            {
                return await use(snapshot);
            }
            catch (SwarmException e) when (IsDamaged(e))
            {
                await DropHolderAsync(id, nodeId, cancellationToken);
                if (attempts > snapshot.Layers.Count + 1)
                {
                    throw;
                }
            }
        }
    }

    /// <summary>Stops counting on a node's copy. Collection finds the other snapshots that shared the damaged layer.</summary>
    public Task DropHolderAsync(string id, string nodeId, CancellationToken cancellationToken) =>
        context.UpdateAsync(
            "snapshot.damaged",
            tx => SnapshotRecords.Update(tx, id, snapshot => snapshot.Info.NodeIds.Remove(nodeId)),
            cancellationToken
        );

    private static bool CanExtend(SnapshotRecord since, string nodeId) =>
        since.Info.NodeIds.Contains(nodeId)
        && since.Layers.Count < MaxLayers
        && since.Layers.Skip(1).Sum(static layer => layer.Size) <= Math.Max(since.Layers[0].Size, SmallChanges);

    // A node verifies each layer that it is offered again, so the layers of a snapshot that it holds are left out.
    private async Task CopyAsync(
        string id,
        string nodeId,
        SnapshotRecord? held,
        CopyLane lane,
        Action<long>? report,
        CancellationToken cancellationToken
    )
    {
        using SnapshotContext.Pins pins = context.Pin();
        pins.Add(held);
        SwarmException? failure = null;
        HashSet<string> tried = [];
        while (true)
        {
            SnapshotRecord snapshot = SnapshotRecords.Require(context.State, id);
            if (snapshot.Info.NodeIds.Contains(nodeId))
            {
                return;
            }

            if (context.State.Get<Node>(nodeId) is { } node && ReservedNodes.Of(node) != snapshot.Reservation)
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"node {DataNodes.GetName(context.State, nodeId)} has another reservation than the node that the data came from"
                );
            }

            string source = Array.Find(SnapshotHolders.GetLive(snapshot, context.State), tried.Add)
                ?? throw failure ?? NoSource(snapshot, context.State);
            pins.Add(snapshot);
            SnapshotRecord missing = snapshot.WithLayers([.. snapshot.Layers.Where(layer => held?.Layers.Contains(layer) != true)]);
            try
            {
                await _relays.RunAsync(
                    $"{lane}",
                    () => CopyLayersAsync(missing, source, nodeId, report, cancellationToken),
                    cancellationToken
                );
                await context.UpdateAsync("snapshot.copied", tx => SnapshotRecords.Update(tx, id, AddHolder), cancellationToken);
                return;
            }
            catch (SwarmException e) when (IsDamaged(e) || e.Code is SwarmErrorCode.Unavailable or SwarmErrorCode.DeadlineExceeded)
            {
                failure = e;
            }
        }

        void AddHolder(SnapshotRecord snapshot)
        {
            snapshot.Info.NodeIds.Remove(nodeId);
            snapshot.Info.NodeIds.Add(nodeId);
            snapshot.CopyError = "";
        }
    }

    private async Task<long> CopyLayersAsync(
        SnapshotRecord snapshot,
        string source,
        string target,
        Action<long>? report,
        CancellationToken cancellationToken
    )
    {
        long done = 0;
        foreach (Layer layer in SnapshotRecords.GetLayers(snapshot))
        {
            try
            {
                await CopyOnceAsync();
            }
            catch (SwarmException e) when (IsDamaged(e) || e.Code == SwarmErrorCode.Aborted)
            {
                // The fault may be in what the target had kept of an earlier attempt, which it has now deleted.
                await VerifyAsync(snapshot, layer, source, cancellationToken);
                await CopyOnceAsync();
            }

            done += layer.Size;

            Task CopyOnceAsync() =>
                context.Nodes.RetryAsync(
                    [source, target],
                    progress =>
                        _copier.CopyAsync(layer.WithKey(Google.Protobuf.ByteString.Empty), source, target, progress, cancellationToken),
                    Report,
                    cancellationToken
                );
        }

        return done;

        void Report(long bytes) => report?.Invoke(done + bytes);
    }

    private async Task VerifyAsync(SnapshotRecord snapshot, Layer layer, string nodeId, CancellationToken cancellationToken)
    {
        try
        {
            using NodeDataClient.Call read = await context.Nodes.OpenAsync(
                nodeId,
                new() { Read = new() { Layer = layer } },
                cancellationToken
            );
            while (await read.ReadAsync() is { End: false })
            {
                // Given the key, the node checks what it sends.
            }
        }
        catch (SwarmException e) when (IsDamaged(e))
        {
            await DropHolderAsync(snapshot.Info.Id, nodeId, cancellationToken);
            throw;
        }
    }
}
