// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Client.Internal;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>Restores a backup's volumes and workspaces, and remembers the outcomes across attempts. Not thread-safe.</summary>
internal sealed class BackupDataRestorer(ApiCalls calls, IProgress<BackupProgress>? progress)
{
    private const int MaxInterruptions = 5;

    private readonly SnapshotCalls _snapshots = new(calls);
    private readonly SortedDictionary<int, string> _restored = [];
    private int _interruptions;

    public IEnumerable<string> Restored => _restored.Values;

    public List<string> Kept { get; } = [];

    public List<string> Missing { get; } = [];

    /// <exception cref="SwarmException">The leader has found no node for something (FailedPrecondition).</exception>
    public static void RequireTargets(IEnumerable<BackupItem> items, IEnumerable<RestoreTarget> targets)
    {
        (string Subject, RestoreTarget Target)[] unplaced =
        [
            .. items.SelectMany(BackupItems.GetSubjects).Zip(targets).Where(static pair => pair.Second.Problem.Length > 0),
        ];
        if (unplaced is [var first, .. var others])
        {
            string more = others.Length > 0 ? $" (and {others.Length} more)" : "";
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"cannot restore {first.Subject}{more}: {UntrustedText.Sanitize(first.Target.Problem)}. Nothing was changed. Add or label "
                    + "nodes, or restore the rest now (--partial, in C#: RestoreBackupOptions.AllowPartial)."
            );
        }
    }

    /// <param name="reader">A reader that has reached the end of the objects.</param>
    /// <param name="targets">What the leader has decided for each snapshot.</param>
    public async Task RestoreAsync(BackupFileReader reader, IList<RestoreTarget> targets, CancellationToken cancellationToken)
    {
        (string Subject, string SandboxId)[] all =
        [
            .. reader.Items.SelectMany(BackupItems.GetSubjects, static (item, subject) => (subject, item.SandboxId)),
        ];
        Kept.Clear();
        Missing.Clear();
        int lastWanted = targets.Select(static (target, i) => IsWanted(target) ? i : -1).DefaultIfEmpty(-1).Max();

        // Only the first snapshot of an image has its copy, and the cluster keeps that only while a snapshot names it.
        var images = new List<string>();
        try
        {
            for (int i = 0; i < all.Length; i++)
            {
                SnapshotManifest? manifest = i <= lastWanted ? await reader.ReadManifestAsync(cancellationToken) : null;
                RestoreTarget target = targets[i];
                if (manifest is not null)
                {
                    target = await RestoreAsync(reader, manifest, target, all[i], images, cancellationToken);
                }

                if (target.Problem.Length > 0)
                {
                    Missing.Add($"{all[i].Subject}: {UntrustedText.Sanitize(target.Problem)}");
                }
                else if (target.Kept.Length > 0 && !_restored.ContainsKey(i))
                {
                    Kept.Add($"{all[i].Subject}: {UntrustedText.Sanitize(target.Kept)}");
                }
                else if (manifest is not null)
                {
                    _restored[i] = all[i].Subject;
                }
            }
        }
        finally
        {
            await _snapshots.DiscardAsync(images);
        }
    }

    private static bool IsWanted(RestoreTarget target) => target.Kept.Length + target.Problem.Length == 0;

    private async Task<RestoreTarget> RestoreAsync(
        BackupFileReader reader,
        SnapshotManifest manifest,
        RestoreTarget target,
        (string Subject, string SandboxId) entry,
        List<string> images,
        CancellationToken cancellationToken
    )
    {
        IAsyncEnumerable<SnapshotPart> layers = reader.ReadLayersAsync(manifest, cancellationToken);
        if (!IsWanted(target) && !(manifest.HasImage && target.Problem.Length == 0))
        {
            await layers.CountAsync(cancellationToken);
            return target;
        }

        var report = new SubjectProgress(progress, entry.Subject);
        manifest.Snapshot.ExpiresAt = new();
        manifest.Snapshot.Info.NodeIds.Add(target.NodeId);
        string? id = null;
        try
        {
            id = (await _snapshots.ImportAsync(layers.Select(Count).Prepend(new() { Manifest = manifest }), cancellationToken)).Id;
            if (manifest.HasImage)
            {
                images.Add(id);
            }

            if (IsWanted(target))
            {
                await ApplyAsync(id, target, entry.SandboxId, report, cancellationToken);
            }

            return target;
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.AlreadyExists)
        {
            return new RestoreTarget { Kept = "the cluster already has one with this name" };
        }
        catch (SwarmException e) when (!CallRetry.IsInterruption(e) || ++_interruptions > MaxInterruptions)
        {
            throw BackupItems.Fail(
                $"cannot restore {entry.Subject}: {e.Message.TrimEnd('.')}. Restore the same file again to continue.",
                e
            );
        }
        finally
        {
            await _snapshots.DiscardAsync(id is null || manifest.HasImage ? [] : [id]);
        }

        SnapshotPart Count(SnapshotPart part)
        {
            report.AddCopied(part.Data.Length);
            return part;
        }
    }

    private Task ApplyAsync(string id, RestoreTarget target, string sandboxId, SubjectProgress report, CancellationToken cancellationToken)
    {
        if (sandboxId.Length > 0)
        {
            var request = new CreateSandboxRequest
            {
                Id = sandboxId,
                SnapshotId = id,
                IsRestored = true,
            };
            return SnapshotCalls.CallAsync(calls.Sandboxes.CreateSandboxAsync(request, cancellationToken: cancellationToken));
        }

        var spec = new DataOperationSpec
        {
            RestoreVolume = new VolumeReference { Name = target.Volume, NodeId = target.FormerNodeId },
            TargetNodeId = target.NodeId,
            SnapshotId = id,
            KeepsExisting = true,
        };
        return _snapshots.RunAsync(spec, report, cancellationToken);
    }
}
