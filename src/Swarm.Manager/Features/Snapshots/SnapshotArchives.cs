// SPDX-License-Identifier: Apache-2.0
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

    public async Task ExportAsync(string id, IServerStreamWriter<SnapshotPart> client, CancellationToken stop)
    {
        using SnapshotContext.Pins pins = context.Pin();
        SnapshotRecord snapshot = SnapshotRecords.Find(context.State, id) is { IsImage: false } found
            ? found
            : throw SnapshotRecords.NotFound(id);
        SnapshotRecord? image = SnapshotRecords.Find(context.State, snapshot.ImageRecordId);
        pins.Add(snapshot);
        pins.Add(image);
        SnapshotRecord described = snapshot.WithLayers([.. snapshot.Layers.Select(Describe)]).Clone();
        described.Journal = snapshot.Journal is { } journal ? Describe(journal) : null;
        described.Info.NodeIds.Clear();
        described.PreviousId = "";
        described.CopyError = "";
        described.ExpiresAt = null;

        // An export travels further than the cluster's store does.
        described.Task?.Spec.Container.PullOptions = null;
        await client.WriteAsync(
            new()
            {
                Manifest = new() { Snapshot = described, HasImage = image is not null },
            },
            CancellationToken.None
        );
        foreach (SnapshotRecord record in image is null ? [snapshot] : (SnapshotRecord[])[snapshot, image])
        {
            foreach (Layer layer in SnapshotRecords.GetLayers(record))
            {
                await SendAsync(record, layer, client, stop);
            }
        }

        static Layer Describe(Layer layer) => new() { ContentSize = layer.ContentSize };
    }

    public async Task<SnapshotInfo> ImportAsync(IAsyncStreamReader<SnapshotPart> client, CancellationToken stop)
    {
        using SnapshotContext.Pins pins = context.Pin();
        SnapshotManifest manifest = (await ReadAsync(client, stop)).Manifest ?? new SnapshotManifest();
        SnapshotRecord given = Validate(manifest);
        StoreView state = context.State;
        SnapshotService.RequireRoom(state, [given.Info.SandboxId + given.Info.Volume], client: null);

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
                CreatedAt = given.Info.CreatedAt
                    ?? Google.Protobuf.WellKnownTypes.Timestamp.FromDateTimeOffset(context.Manager.Writer.Clock.GetUtcNow()),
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
        while (snapshot.Layers.Count < given.Layers.Count)
        {
            snapshot.Layers.Add(await ReceiveAsync(nodeId, pins, client, stop));
        }

        snapshot.Journal = given.Journal is null ? null : await ReceiveAsync(nodeId, pins, client, stop);
        SnapshotTransfers.SetSizes(snapshot, snapshot.Layers.Sum(static layer => layer.Size));
        SnapshotRecord? image = await ReceiveImageAsync(snapshot, manifest.HasImage, pins, client, stop);
        await context.UpdateAsync("snapshot.import", Commit, stop);
        return snapshot.Info;

        void Commit(IStoreTransaction tx)
        {
            snapshot.ExpiresAt = given.ExpiresAt is null ? null : SnapshotSweeper.GetExpiry(tx);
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
            && given.CalculateSize() <= 512 << 10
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

        throw failure ?? _transfers.NoSource(record);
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
