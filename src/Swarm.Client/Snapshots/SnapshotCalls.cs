// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Step = Swarm.Api.Ext.DataOperation.Types.Step;

namespace Swarm.Client;

/// <summary>The calls that workspaces, volumes and backups share. Thread-safe.</summary>
internal sealed class SnapshotCalls(ApiCalls calls)
{
    public const string Unsupported = "the leader does not support snapshots";

    private static readonly TimeSpan CancelTimeout = TimeSpan.FromSeconds(15);

    /// <summary>Starts an operation and waits for it. If the wait is canceled, so is the operation.</summary>
    public async Task<DataOperation> RunAsync(
        DataOperationSpec spec,
        IProgress<DataProgress>? progress,
        CancellationToken cancellationToken
    )
    {
        cancellationToken.ThrowIfCancellationRequested();
        var reference = new DataOperationReference { Id = spec.Id = IIdGenerator.Default.NewId() };
        DataOperation status;
        try
        {
            status = await CallAsync(calls.Snapshots.StartOperationAsync(spec, cancellationToken: cancellationToken));
            while (status.Step != Step.Finished)
            {
                progress?.Report(
                    new DataProgress((DataStep)status.Step, status.DoneBytes, status.TotalBytes > 0 ? status.TotalBytes : null)
                );
                status = await CallAsync(calls.Snapshots.GetOperationAsync(reference, cancellationToken: cancellationToken));
            }
        }
        catch (OperationCanceledException)
        {
            await BestEffortAsync(token => CallAsync(calls.Snapshots.CancelOperationAsync(reference, cancellationToken: token)));
            throw;
        }

        return status.ErrorCode.Length == 0
            ? status
            : throw new SwarmException(
                Enum.TryParse(status.ErrorCode, out SwarmErrorCode code) ? code : SwarmErrorCode.Internal,
                status.Error
            );
    }

    /// <summary>Asks the leader why it would refuse an operation. Returns an empty string if it wouldn't, or can't tell.</summary>
    public async Task<string> FindRefusalAsync(DataOperationSpec spec, CancellationToken cancellationToken)
    {
        try
        {
            await CallAsync(calls.Snapshots.PlanOperationAsync(spec.WithId("plan"), cancellationToken: cancellationToken));
            return "";
        }
        catch (SwarmException e)
            when (e.Code is SwarmErrorCode.FailedPrecondition or SwarmErrorCode.NotFound or SwarmErrorCode.Unimplemented)
        {
            return e.Code == SwarmErrorCode.Unimplemented ? "" : e.Message;
        }
    }

    /// <summary>Uses a snapshot that only this call needs, and then removes it.</summary>
    public async Task UseTemporaryAsync(string id, Func<Task> use)
    {
        try
        {
            await use();
        }
        finally
        {
            await DiscardAsync([id]);
        }
    }

    /// <summary>Removes temporary snapshots. Those that can't be removed now expire.</summary>
    public async Task DiscardAsync(IEnumerable<string> ids)
    {
        foreach (string id in ids)
        {
            await BestEffortAsync(token => RemoveAsync(id, token));
        }
    }

    public async Task<bool> RemoveAsync(string id, CancellationToken cancellationToken) =>
        (await CallAsync(calls.Snapshots.RemoveSnapshotAsync(new() { Id = id }, cancellationToken: cancellationToken))).Existed;

    /// <summary>Reads a manifest, and then each of its layers as data and an end. The stream ends only after the last layer.</summary>
    public IAsyncEnumerable<SnapshotPart> ExportAsync(string id, CancellationToken cancellationToken, bool omitsVolumes = false) =>
        ApiCalls.ReadAllAsync(
            () => calls.Snapshots.ExportSnapshot(new() { Id = id, OmitsVolumes = omitsVolumes }, cancellationToken: cancellationToken),
            cancellationToken,
            Unsupported
        );

    /// <summary>Sends what <see cref="ExportAsync"/> has read. If the parts throw before the last end, nothing is stored.</summary>
    public async Task<SnapshotInfo> ImportAsync(IAsyncEnumerable<SnapshotPart> parts, CancellationToken cancellationToken)
    {
        using AsyncClientStreamingCall<SnapshotPart, SnapshotInfo> call = calls.Snapshots.ImportSnapshot(
            cancellationToken: cancellationToken
        );
        bool isOpen = true;
        int volumes = 0;
        await foreach (SnapshotPart part in parts.WithCancellation(cancellationToken))
        {
            volumes += part.Manifest?.Snapshot?.Info?.Volumes.Count ?? 0;
            isOpen = await TrySendAsync(() => call.RequestStream.WriteAsync(part, CancellationToken.None));
            if (!isOpen)
            {
                break;
            }
        }

        if (isOpen)
        {
            await TrySendAsync(call.RequestStream.CompleteAsync);
        }

        try
        {
            SnapshotInfo imported = await call.ResponseAsync;
            if (imported.Volumes.Count < volumes)
            {
                await DiscardAsync([imported.Id]);
                throw new SwarmException(
                    SwarmErrorCode.Unimplemented,
                    "the leader can't import a workspace's volumes. Upgrade the managers"
                );
            }

            return imported;
        }
        catch (RpcException e)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw ApiCalls.ToError(e, Unsupported);
        }

        // The response says why the call has ended.
        static async Task<bool> TrySendAsync(Func<Task> send)
        {
            try
            {
                await send();
                return true;
            }
            catch (Exception e) when (e is InvalidOperationException or RpcException)
            {
                return false;
            }
        }
    }

    public async IAsyncEnumerable<DiskUsage> MeasureAsync(
        MeasureDataRequest request,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        // After an election, the new leader starts over.
        IAsyncEnumerable<DataUsage> all = new CallRetry(calls.Time).ReadAsync(
            () =>
                ApiCalls.ReadAllAsync(
                    () => calls.Snapshots.MeasureData(request, cancellationToken: cancellationToken),
                    cancellationToken,
                    Unsupported
                ),
            cancellationToken
        );
        await foreach (DataUsage usage in all.DistinctBy(static usage => (usage.SandboxId, usage.Volume, usage.NodeId)))
        {
            string name = UntrustedText.Sanitize(usage.SandboxId + usage.Volume);
            yield return new DiskUsage(name, usage.NodeId, usage.Error.Length == 0 ? usage.Size : null, usage.SnapshotSize)
            {
                Error = DataSnapshot.OrNull(usage.Error),
            };
        }
    }

    public static Task<T> CallAsync<T>(AsyncUnaryCall<T> call) => ApiCalls.CallAsync(call, Unsupported);

    // Its failure must not mask the caller's result.
    private async Task BestEffortAsync(Func<CancellationToken, Task> step)
    {
        using var timeout = new CancellationTokenSource(CancelTimeout, calls.Time);
        try
        {
            await step(timeout.Token);
        }
        catch (Exception e) when (e is SwarmException or OperationCanceledException or ObjectDisposedException)
        {
            System.Diagnostics.Activity.Current?.AddException(e);
        }
    }
}
