// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Client.Internal;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>Takes a snapshot of each of a backup's volumes and workspaces in turn, and appends it to the file. Not thread-safe.</summary>
internal sealed class BackupDataSaver(ApiCalls calls, BackupFileWriter writer, IProgress<BackupProgress>? progress)
{
    private readonly SnapshotCalls _snapshots = new(calls);
    private readonly HashSet<string> _images = new(StringComparer.Ordinal);

    public async Task SaveAsync(IEnumerable<BackupItem> items, CancellationToken cancellationToken)
    {
        foreach (BackupItem item in items.Where(static item => item.LeftOut.Length == 0))
        {
            string subject = string.Join(", ", BackupItems.GetSubjects(item));
            try
            {
                await SaveAsync(item, new SubjectProgress(progress, subject), cancellationToken);
            }
            catch (SwarmException e)
            {
                throw BackupItems.Fail($"cannot back up {subject}: {e.Message.TrimEnd('.')}. No backup was written.", e);
            }
        }
    }

    private async Task SaveAsync(BackupItem item, SubjectProgress report, CancellationToken cancellationToken)
    {
        var spec = new DataOperationSpec { IsTemporary = true, AllowsSaved = true };
        if (item.SandboxId.Length > 0)
        {
            spec.SnapshotSandbox = new SandboxReference { Id = item.SandboxId };
        }
        else
        {
            spec.SnapshotVolumes = new VolumeSelection
            {
                Volumes = { item.Volumes.Select(volume => new VolumeReference { Name = volume.Name, NodeId = item.NodeId }) },
            };
        }

        DataOperation taken;
        try
        {
            taken = await _snapshots.RunAsync(spec, report, cancellationToken);
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound && item.SandboxId.Length > 0)
        {
            if (await ExistsAsync(spec.SnapshotSandbox, cancellationToken))
            {
                throw;
            }

            await writer.WriteAsync(new SnapshotPart { End = true }, cancellationToken);
            return;
        }

        try
        {
            foreach (SnapshotInfo snapshot in taken.Snapshots)
            {
                await ExportAsync(snapshot.Id, item, report, cancellationToken);
            }
        }
        finally
        {
            await _snapshots.DiscardAsync(taken.Snapshots.Select(static snapshot => snapshot.Id));
        }
    }

    private async Task<bool> ExistsAsync(SandboxReference sandbox, CancellationToken cancellationToken)
    {
        try
        {
            await SnapshotCalls.CallAsync(
                calls.Sandboxes.GetSandboxAsync(new() { Sandbox = sandbox }, cancellationToken: cancellationToken)
            );
            return true;
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound)
        {
            return false;
        }
    }

    private async Task ExportAsync(string id, BackupItem item, SubjectProgress report, CancellationToken cancellationToken)
    {
        var position = new ExportPosition();
        int layers = 0;
        IAsyncEnumerable<SnapshotPart> parts = new CallRetry(calls.Time, wasConnected: true).ReadAsync(
            () => position.SkipKnownAsync(_snapshots.ExportAsync(id, cancellationToken), cancellationToken),
            cancellationToken
        );
        await foreach (SnapshotPart part in parts)
        {
            SnapshotPart written = part;
            if (part.Manifest?.Clone() is { } manifest)
            {
                // A repeated image can be cut off only if no volumes follow it.
                manifest.HasImage = manifest.HasImage && (_images.Add(manifest.Snapshot.ImageRecordId) || manifest.Volumes.Count > 0);
                if (item.RegistryAuth.Length > 0)
                {
                    manifest.Snapshot.Task.Spec.Container.PullOptions = new() { RegistryAuth = item.RegistryAuth };
                }

                layers = SnapshotFile.CountLayers(manifest);
                written = new SnapshotPart { Manifest = manifest };
            }

            await writer.WriteAsync(written, cancellationToken);
            report.AddCopied(part.Data.Length);
            if (part.End && --layers == 0)
            {
                return;
            }
        }

        throw new SwarmException(SwarmErrorCode.Internal, "the manager sent an incomplete snapshot");
    }

    /// <summary>Lets an interrupted export go on where it was. A snapshot's bytes never change, but their parts may.</summary>
    private sealed class ExportPosition
    {
        // Each part without data counts as one byte.
        private long _known;

        public async IAsyncEnumerable<SnapshotPart> SkipKnownAsync(
            IAsyncEnumerable<SnapshotPart> parts,
            [EnumeratorCancellation] CancellationToken cancellationToken
        )
        {
            long end = 0;
            await foreach (SnapshotPart part in parts.WithCancellation(cancellationToken))
            {
                end += part.HasData ? part.Data.Length : 1;
                if (end > _known)
                {
                    int fresh = (int)(end - _known);
                    _known = end;
                    yield return fresh < part.Data.Length
                        ? new SnapshotPart { Data = Google.Protobuf.ByteString.CopyFrom(part.Data.Span[^fresh..]) }
                        : part;
                }
            }
        }
    }
}
