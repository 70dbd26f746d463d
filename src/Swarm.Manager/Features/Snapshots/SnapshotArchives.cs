// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Relays a snapshot's layers to or from a client, without their encryption. Runs only in the switchboard's mailbox.</summary>
internal sealed class SnapshotArchives(SnapshotContext context)
{
    private readonly SnapshotTransfers _transfers = new(context);

    public async Task ExportAsync(SnapshotReference request, IServerStreamWriter<SnapshotPart> client, CancellationToken stop)
    {
        using SnapshotContext.Pins pins = context.Pin();
        StoreView state = context.State;
        SnapshotRecord snapshot =
            SnapshotRecords.Find(state, request.Id) is { } found && SnapshotRecords.IsVisible(found, isNamed: true)
                ? found
                : throw SnapshotRecords.NotFound(request.Id);
        if (request.OmitsVolumes && snapshot.Sandbox is not null)
        {
            OwnVolumes.Set(state, snapshot, OwnVolumes.GetAnonymous(snapshot));
        }

        SnapshotRecord? image = SnapshotRecords.Find(state, snapshot.ImageRecordId);
        SnapshotRecord[] volumes = [.. snapshot.Volumes.Select(volume => SnapshotRecords.Require(state, volume.SnapshotId))];
        SnapshotRecord[] all = [snapshot, .. image is null ? [] : (SnapshotRecord[])[image], .. volumes];
        Array.ForEach(all, pins.Add);
        var manifest = new SnapshotManifest
        {
            Snapshot = Describe(snapshot),
            HasImage = image is not null,
            Volumes = { volumes.Select(Describe) },
        };
        await client.WriteAsync(new SnapshotPart { Manifest = manifest }, CancellationToken.None);
        foreach (SnapshotRecord record in all)
        {
            foreach (Layer layer in SnapshotRecords.GetLayers(record))
            {
                await SendAsync(record, layer, client, stop);
            }
        }

        static SnapshotRecord Describe(SnapshotRecord record)
        {
            SnapshotRecord described = SnapshotRecords.Share(
                record.WithLayers([.. record.Layers.Select(DescribeLayer)]),
                record.Info.Id,
                false
            );
            described.Journal = record.Journal is { } journal ? DescribeLayer(journal) : null;
            described.Info.Name = record.Info.Name;
            described.Info.NodeIds.Clear();

            // An export travels further than the cluster's store does.
            described.Task?.Spec.Container.PullOptions = null;
            return described;
        }

        static Layer DescribeLayer(Layer layer) => new() { ContentSize = layer.ContentSize };
    }

    public async Task<SnapshotInfo> ImportAsync(IAsyncStreamReader<SnapshotPart> client, CancellationToken stop)
    {
        using SnapshotContext.Pins pins = context.Pin();
        SnapshotManifest manifest = (await ReadAsync(client, stop)).Manifest ?? new SnapshotManifest();
        SnapshotRecord given = Validate(manifest);
        if (given.ExpiresAt is null)
        {
            await SnapshotService.RequireRoomAsync(context.Manager.Writer, [(given.Info.SandboxId, given.Info.Volume)], client: null);
        }

        StoreView state = context.State;

        // The caller can name the node that will need it.
        Node? wanted = state.Get<Node>(given.Info.NodeIds.FirstOrDefault() ?? "");
        var snapshot = new SnapshotRecord
        {
            Info = new SnapshotInfo
            {
                Id = context.Manager.Ids.NewId(),
                Name = given.Info.Name,
                SandboxId = given.Info.SandboxId,
                Volume = given.Info.Volume,
                CreatedAt = given.Info.CreatedAt ?? Timestamp.FromDateTimeOffset(context.Manager.Writer.Clock.GetUtcNow()),
                Image = given.Info.Image,
            },
            Image = given.Image,
            Sandbox = given.Sandbox is null ? null : SnapshotSubjects.Of(given.Sandbox),
            Task = given.Task is null ? null : WorkspaceTasks.ToModel(given.Task),
            Labels = { given.Labels },
            Reservation = wanted is not null && given.Sandbox is null ? ReservedNodes.Of(wanted) : given.Reservation,
        };
        string nodeId = wanted?.Id
            ?? SnapshotHolders.Rank(snapshot, state).FirstOrDefault()?.Id
            ?? throw new SwarmException(SwarmErrorCode.FailedPrecondition, "no active node can hold this snapshot");
        snapshot.Info.NodeIds.Add(nodeId);
        await ReceiveLayersAsync(snapshot, given);
        SnapshotRecord? image = await ReceiveImageAsync(snapshot, manifest.HasImage, pins, client, stop);
        List<SnapshotRecord> parts = [];
        foreach ((SnapshotVolume volume, SnapshotRecord files) in given.Volumes.Zip(manifest.Volumes))
        {
            volume.SnapshotId = context.Manager.Ids.NewId();
            var info = new SnapshotInfo
            {
                Id = volume.SnapshotId,
                Volume = volume.Name,
                CreatedAt = snapshot.Info.CreatedAt,
                NodeIds = { nodeId },
            };
            parts.Add(
                new SnapshotRecord
                {
                    Info = info,
                    Labels = { files.Labels },
                    Reservation = snapshot.Reservation,
                    IsPart = true,
                }
            );
            await ReceiveLayersAsync(parts[^1], files);
        }

        await context.UpdateAsync("snapshot.import", Commit, stop);
        return snapshot.Info;

        async Task ReceiveLayersAsync(SnapshotRecord record, SnapshotRecord described)
        {
            while (record.Layers.Count < described.Layers.Count)
            {
                record.Layers.Add(await ReceiveAsync(nodeId, pins, client, stop));
            }

            record.Journal = described.Journal is null ? null : await ReceiveAsync(nodeId, pins, client, stop);
            SnapshotTransfers.SetSizes(record, record.Layers.Sum(static layer => layer.Size));
        }

        void Commit(IStoreTransaction tx)
        {
            snapshot.ExpiresAt = given.ExpiresAt is null ? null : tx.Now + Duration.FromTimeSpan(KeptSnapshots.TemporaryTime);
            parts.ForEach(part => context.Add(tx, part));
            if (snapshot.Task is not null)
            {
                OwnVolumes.Set(tx, snapshot, given.Volumes);
            }

            context.Add(tx, snapshot);
            if (image is not null && !SnapshotHolders.Exists(SnapshotRecords.Find(tx, image.Info.Id), tx))
            {
                context.Add(tx, image);
            }
        }
    }

    private static SnapshotRecord Validate(SnapshotManifest manifest)
    {
        SnapshotRecord? given = manifest.Snapshot;
        bool isVolume = given is { Sandbox: null, Task: null, Journal: null, Image: null, Info.SandboxId.Length: 0 } && !manifest.HasImage;
        bool isWorkspace =
            given
                is {
                    Sandbox:
                    {
                        Info.IdleTimeout: not null,
                        Limits: { Lifetime: not null, PlacementTimeout: not null, StartTimeout: not null, LostAfter: not null }
                    },
                    Task: { Spec.Container: not null, ServiceAnnotations: not null },
                    Image.Fingerprint.Length: > 0,
                    Info.Volume.Length: 0,
                }
            && TaskSettings.IsSuspendable(given.Task);
        bool isValid =
            (isVolume || isWorkspace)
            && given!.Layers.Count is > 0 and <= SnapshotTransfers.MaxLayers
            && given.Volumes.Count == manifest.Volumes.Count
            && (isWorkspace || given.Volumes.Count == 0)
            && given.Volumes.All(static volume => UntrustedText.IsPrintable(volume.Name, 255))
            && manifest.Volumes.All(static files => files is { Layers.Count: > 0 and <= SnapshotTransfers.MaxLayers, Journal: null })
            && manifest.CalculateSize() <= 512 << 10
            && UntrustedText.IsPrintable(given.Info.SandboxId + given.Info.Volume, 512)
            && (given.Info.Name.Length == 0 || UntrustedText.IsPrintable(given.Info.Name, 256));
        SwarmException.Require(isValid, "the data does not describe a snapshot of a workspace or a volume");
        if (isWorkspace)
        {
            SandboxSpec spec = given!.Sandbox!.Limits.WithTask(given.Task!.Spec).WithSuspendAfter(given.Sandbox.Info.IdleTimeout);
            SandboxSpecs.Validate(new CreateSandboxRequest { Id = given.Info.SandboxId, Spec = spec });
        }

        return given!;
    }

    private static async Task<SnapshotPart> ReadAsync(IAsyncStreamReader<SnapshotPart> client, CancellationToken stop) =>
        await client.MoveNext(stop) && client.Current.Data.Length <= TaskChannel.MaxDataBytes
            ? client.Current
            : throw new SwarmException(SwarmErrorCode.InvalidArgument, "the snapshot's data is incomplete");

    private async Task SendAsync(SnapshotRecord record, Layer layer, IServerStreamWriter<SnapshotPart> client, CancellationToken stop)
    {
        SwarmException? failure = null;
        foreach (string nodeId in SnapshotHolders.GetLive(record, context.State))
        {
            bool hasBegun = false;
            try
            {
                using NodeDataClient.Call read = await context.Nodes.OpenAsync(nodeId, new() { Read = new() { Layer = layer } }, stop);
                while (await read.ReadAsync() is { End: false } frame)
                {
                    hasBegun |= frame.HasData;
                    await client.WriteAsync(new SnapshotPart { Data = frame.Data }, CancellationToken.None);
                }

                await client.WriteAsync(new SnapshotPart { End = true }, CancellationToken.None);
                return;
            }
            catch (SwarmException e) when (SnapshotTransfers.IsFailure(e))
            {
                if (SnapshotTransfers.IsDamaged(e))
                {
                    await _transfers.DropHolderAsync(record.Info.Id, nodeId, stop);
                }

                failure = hasBegun ? throw new SwarmException(e.Code, $"{e.Message}. Try again", e) : e;
            }
        }

        throw failure ?? SnapshotTransfers.NoSource(record, context.State);
    }

    private async Task<Layer> ReceiveAsync(
        string nodeId,
        SnapshotContext.Pins pins,
        IAsyncStreamReader<SnapshotPart> client,
        CancellationToken stop
    )
    {
        Layer layer = pins.Create();
        var request = new WriteLayer { Layer = layer, MaxBytes = long.MaxValue };
        using NodeDataClient.Call write = await context.Nodes.OpenAsync(nodeId, new NodeDataRequest { Write = request }, stop);
        await write.ReadAsync();
        while (await ReadAsync(client, stop) is { End: false } part)
        {
            await write.SendAsync(new TaskFrame { Data = part.Data });
        }

        await write.SendAsync(new TaskFrame { End = true });
        return NodeDataClient.Complete(layer, (await write.ReadResultAsync()).Layer);
    }

    // A backup has each image once, so a snapshot without one uses the copy that the cluster already has.
    private async Task<SnapshotRecord?> ReceiveImageAsync(
        SnapshotRecord snapshot,
        bool hasImage,
        SnapshotContext.Pins pins,
        IAsyncStreamReader<SnapshotPart> client,
        CancellationToken stop
    )
    {
        if (snapshot.Image is null)
        {
            return null;
        }

        string id = WorkspaceSaver.GetImageRecordId(snapshot.Image, snapshot.Reservation);
        pins.AddImage(id);
        snapshot.ImageRecordId = hasImage || SnapshotRecords.Find(context.State, id) is not null ? id : "";
        if (!hasImage)
        {
            return null;
        }

        string nodeId = snapshot.Info.NodeIds[0];
        return WorkspaceSaver.CreateImageRecord(
            snapshot.Info.Image,
            snapshot.Image,
            snapshot.Reservation,
            nodeId,
            await ReceiveAsync(nodeId, pins, client, stop)
        );
    }
}
